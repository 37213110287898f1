# HostingProfile as written by hand. hack/generate makes crds/rempart.dev_hostingprofiles.yaml of it; fragments.yaml
# says what $from stands for.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: hostingprofiles.rempart.dev
spec:
  group: rempart.dev
  scope: Cluster
  names:
    kind: HostingProfile
    listKind: HostingProfileList
    plural: hostingprofiles
    singular: hostingprofile
    shortNames: [hp]
    categories: [rempart]
  versions:
  - name: v1alpha1
    served: true
    storage: true
    additionalPrinterColumns:
    - {name: System, type: string, jsonPath: .spec.system, description: the system's name}
    - {name: Provider, type: string, jsonPath: .spec.provider, description: who runs it}
    - {name: State, type: string, jsonPath: .spec.state, description: 'Live, Opening or Defunct'}
    - {name: Since, type: string, jsonPath: .spec.since, description: since when it is in that state}
    - {name: Expires, type: string, jsonPath: .spec.expires, description: when the profile stops qualifying nodes}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    schema:
      openAPIV3Schema:
        description: >-
          A HostingProfile describes one provider's system: the country of each node region and zone label, and what else a
          node must match to qualify. A SovereignRegion names it in spec.hosting.profile. It has no status.
        type: object
        required: [spec]
        properties:
          apiVersion: {$from: api_version}
          kind: {$from: kind}
          metadata: {type: object}
          spec:
            description: The provider's hosting system, and its locations.
            type: object
            required: [system, provider]
            x-kubernetes-validations:
            - rule: self.state != 'Defunct' || (has(self.since) && has(self.note))
              reason: FieldValueInvalid
              message: a Defunct system needs since and note, so that admins are told since when it is defunct and why
            properties:
              system:
                description: The name of the hosting system.
                type: string
                minLength: 1
                maxLength: 128
              provider:
                description: The company that runs the system.
                type: string
                minLength: 1
                maxLength: 128
              state:
                description: >-
                  `Live`: the system is in use. `Opening`: it is not generally available yet, but its nodes qualify. `Defunct`: no
                  node qualifies, and `since` and `note` are required.
                type: string
                enum: [Live, Opening, Defunct]
                default: Live
              since:
                description: >-
                  When the system entered that state: `2022`, `2022-11` or `2022-11-30`.
                type: string
                maxLength: 10
                pattern: ^[0-9]{4}(-(0[1-9]|1[0-2])(-(0[1-9]|[12][0-9]|3[01]))?)?$
              note:
                description: A note for admins. If the system is defunct or the profile has expired, each node's message shows it.
                type: string
                minLength: 1
                maxLength: 512
              expires:
                description: >-
                  From this time on, no node qualifies. Check the profile's facts again, and set a later time. The region's
                  condition `Ready` warns 30 days ahead. Default: never.
                type: string
                format: date-time
                maxLength: 64
              locations:
                description: Where the system's nodes may be. Region and zone are matched exactly, and are case-sensitive.
                type: array
                maxItems: 100
                x-kubernetes-list-type: atomic
                items:
                  type: object
                  required: [region, zones, country]
                  properties:
                    region:
                      description: The value of the node label `topology.kubernetes.io/region`.
                      $from: label_value
                    zones:
                      description: The allowed values of the node label `topology.kubernetes.io/zone`.
                      type: array
                      minItems: 1
                      maxItems: 100
                      x-kubernetes-list-type: set
                      items:
                        $from: label_value
                    country:
                      description: >-
                        The location's country: an ISO 3166-1 alpha-2 code in upper case.
                      type: string
                      pattern: ^[A-Z]{2}$
                    providerIDPattern:
                      description: >-
                        A regular expression (RE2) that must match part of the node's `spec.providerID`. Anchor it with `^` and
                        `$`. Default: any provider ID.
                      $from: provider_id_pattern
                    confirmed:
                      description: >-
                        Whether the provider documents this location. If false, no node qualifies there until the SovereignRegion
                        lists the location in `spec.hosting.locations`.
                      type: boolean
                      default: true
                    source:
                      description: Where this information comes from.
                      type: string
                      minLength: 1
                      maxLength: 512
                    note:
                      description: A note for admins, such as why the location is not confirmed.
                      type: string
                      minLength: 1
                      maxLength: 512
              refuse:
                description: >-
                  Values of `topology.kubernetes.io/region` that never qualify, even if a SovereignRegion lists them. Use it for
                  locations that are easily mistaken for the allowed ones.
                type: array
                maxItems: 50
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [region]
                items:
                  type: object
                  required: [region, why]
                  properties:
                    region:
                      description: The exact value of the label.
                      $from: label_value
                    why:
                      description: The reason shown to admins.
                      type: string
                      minLength: 1
                      maxLength: 512
              requiredNodeLabels:
                description: Labels that a node must have, besides region and zone. See crds/hostingprofile.md#required-node-labels.
                type: array
                maxItems: 8
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [key]
                items:
                  type: object
                  required: [key]
                  x-kubernetes-validations:
                  - rule: has(self.values) || !has(oldSelf.values)
                    fieldPath: .values
                    reason: FieldValueForbidden
                    message: >-
                      removing the last value would allow every value; keep one, or remove the label's entry and add it again
                      without values in a second update
                  properties:
                    key:
                      description: >-
                        The label's key: `topology.<domain>/<name>` or `<prefix>.node-restriction.kubernetes.io/<name>`. A kubelet
                        cannot set the second form on its own node.
                      type: string
                      minLength: 1
                      maxLength: 317
                      pattern: ^(topology(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)+|([a-z0-9]([-a-z0-9]*[a-z0-9])?\.)*node-restriction\.kubernetes\.io)/[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                      x-kubernetes-validations:
                      - rule: "!self.startsWith('rempart.node-restriction.kubernetes.io/')"
                        reason: FieldValueInvalid
                        message: labels under rempart.node-restriction.kubernetes.io/ are set by Rempart itself, so they prove nothing
                      - rule: self != 'topology.kubernetes.io/region' && self != 'topology.kubernetes.io/zone'
                        reason: FieldValueInvalid
                        message: is always checked; list its allowed values in locations
                    values:
                      description: >-
                        The allowed values, matched exactly. Default: any non-empty value.
                      type: array
                      minItems: 1
                      maxItems: 20
                      x-kubernetes-list-type: set
                      items:
                        $from: label_value
