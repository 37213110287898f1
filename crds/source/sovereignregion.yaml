# SovereignRegion as written by hand. hack/generate makes crds/rempart.dev_sovereignregions.yaml of it; fragments.yaml
# says what $from stands for, hack/generate.d/crds.py what $upstream does.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: sovereignregions.rempart.dev
spec:
  group: rempart.dev
  scope: Cluster
  names:
    kind: SovereignRegion
    listKind: SovereignRegionList
    plural: sovereignregions
    singular: sovereignregion
    shortNames: [sr]
    categories: [rempart]
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - {name: Country, type: string, jsonPath: .spec.country, description: ISO 3166-1 alpha-2 code of the region's country}
    - {name: Qualified, type: integer, jsonPath: .status.nodes.qualified, description: nodes proven to be in the region}
    - {name: Outside, type: integer, jsonPath: .status.nodes.outside, description: nodes that are not}
    - {name: Gate, type: string, jsonPath: '.status.conditions[?(@.type=="SelfTested")].reason', description: whether the admission self-test passed}
    - {name: Violations, type: integer, jsonPath: .status.audit.violations, description: violations among existing objects}
    - {name: Workloads, type: integer, jsonPath: .status.workloads, description: TenantWorkloads that name the region}
    - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
    - {name: Reason, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    schema:
      openAPIV3Schema:
        description: >-
          A SovereignRegion defines which nodes are proven to be hosted in a country, and what happens to tenants' pods when a
          node stops qualifying. A node of unknown location is outside.
        type: object
        required: [spec]
        x-kubernetes-validations:
        # The name becomes the value of a label on nodes, children and pods.
        - rule: size(self.metadata.name) <= 63
          reason: FieldValueInvalid
          message: a region's name may have at most 63 characters, because it becomes the value of a label
        properties:
          apiVersion: {$from: api_version}
          kind: {$from: kind}
          metadata: {type: object}
          spec:
            description: Which nodes are in the region.
            type: object
            required: [country, hosting]
            # One transition rule for each allow-list that allows everything when it is empty or absent. They are here and not
            # on the lists, because deleting a list's last line in YAML removes the field, and an absent field's rules do not
            # run. tests/integration/access/test_allow_lists.py fails until a new list is classified there. A helm
            # rollback is exempt: Helm applies the region last, and would stop with everything else rolled back.
            x-kubernetes-validations:
            - fieldPath: .access.admins
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                size(oldSelf.?access.?admins.orValue([])) == 0 || !has(self.access) ||
                size(self.?access.?admins.orValue([])) > 0 ||
                has(self.unrestricted) && 'access.admins' in self.unrestricted
              message: >-
                removing the last entry would leave the region and its namespaces to RBAC alone; list group:system:masters
                to allow no one else, or add access.admins to spec.unrestricted
            - fieldPath: .access.exec
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                size(oldSelf.?access.?exec.orValue([])) == 0 || !has(self.access) ||
                size(self.?access.?exec.orValue([])) > 0 ||
                has(self.unrestricted) && 'access.exec' in self.unrestricted
              message: >-
                removing the last entry would let everyone whom RBAC allows exec into pods; write [nobody] to allow no one,
                or add access.exec to spec.unrestricted
            - fieldPath: .access.nodeIdentity
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                size(oldSelf.?access.?nodeIdentity.orValue([])) == 0 || !has(self.access) ||
                size(self.?access.?nodeIdentity.orValue([])) > 0 ||
                has(self.unrestricted) && 'access.nodeIdentity' in self.unrestricted
              message: >-
                removing the last entry would let everyone whom RBAC allows change a node's location; list
                group:system:masters to allow no one else, or add access.nodeIdentity to spec.unrestricted
            - fieldPath: .access.nodeProxy
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                size(oldSelf.?access.?nodeProxy.orValue([])) == 0 || !has(self.access) ||
                size(self.?access.?nodeProxy.orValue([])) > 0 ||
                has(self.unrestricted) && 'access.nodeProxy' in self.unrestricted
              message: >-
                removing the last entry would let everyone whom RBAC allows use nodes/proxy; write [nobody] to allow no one,
                or add access.nodeProxy to spec.unrestricted
            - fieldPath: .access.identity
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                oldSelf.?access.?identity.?enforcement.orValue('') != 'Enforce' || self.?access.?identity.hasValue() ||
                has(self.unrestricted) && ('access.identity' in self.unrestricted || 'access' in self.unrestricted)
              message: >-
                removing it would admit every login; set its enforcement to Audit first, or add access.identity to
                spec.unrestricted
            - fieldPath: .access.identity.issuers
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                !oldSelf.?access.?identity.hasValue() || self.?access.?identity.?enforcement.orValue('') != 'Enforce' ||
                self.access.identity.issuers.all(now, has(now.require) ||
                !oldSelf.access.identity.issuers.exists(old, old.name == now.name && has(old.require))) ||
                has(self.unrestricted) && 'access.identity.issuers.require' in self.unrestricted
              message: >-
                removing an issuer's last requirement would admit logins without MFA; remove the issuer to allow none, or add
                access.identity.issuers.require to spec.unrestricted
            - fieldPath: .images.registries
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                size(oldSelf.?images.?registries.orValue([])) == 0 || !has(self.images) ||
                size(self.?images.?registries.orValue([])) > 0 ||
                has(self.unrestricted) && 'images.registries' in self.unrestricted
              message: >-
                removing the last entry would allow every registry; write [none.invalid] to allow none, or add
                images.registries to spec.unrestricted
            - fieldPath: .storage.classes
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                size(oldSelf.?storage.?classes.orValue([])) == 0 || !has(self.storage) ||
                size(self.?storage.?classes.orValue([])) > 0 ||
                has(self.unrestricted) && 'storage.classes' in self.unrestricted
              message: >-
                removing the last entry would allow every storage class; write [none.invalid] to allow none, or add
                storage.classes to spec.unrestricted
            - fieldPath: .storage.provisioners
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                size(oldSelf.?storage.?provisioners.orValue([])) == 0 || !has(self.storage) ||
                size(self.?storage.?provisioners.orValue([])) > 0 ||
                has(self.unrestricted) && 'storage.provisioners' in self.unrestricted
              message: >-
                removing the last entry would allow every provisioner; write [none.invalid] to allow none, or add
                storage.provisioners to spec.unrestricted
            - fieldPath: .network.ranges
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                size(oldSelf.?network.?ranges.orValue([])) == 0 || !has(self.network) ||
                size(self.?network.?ranges.orValue([])) > 0 ||
                has(self.unrestricted) && 'network.ranges' in self.unrestricted
              message: >-
                removing the last entry would allow every address; write [0.0.0.0/32] to allow none, or add network.ranges
                to spec.unrestricted
            - fieldPath: .storage.snapshotClasses
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                size(oldSelf.?storage.?snapshotClasses.orValue([])) == 0 || !has(self.storage) || has(self.storage.snapshotClasses) ||
                has(self.unrestricted) && 'storage.snapshotClasses' in self.unrestricted
              message: >-
                removing the list would allow every snapshot class; write [] (with server-side apply, [none.invalid]) to
                allow none, or add storage.snapshotClasses to spec.unrestricted
            - fieldPath: .network.ingressClasses
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                size(oldSelf.?network.?ingressClasses.orValue([])) == 0 || !has(self.network) || has(self.network.ingressClasses) ||
                has(self.unrestricted) && 'network.ingressClasses' in self.unrestricted
              message: >-
                removing the list would allow every Ingress class; write [] (with server-side apply, [none.invalid]) to
                allow none, or add network.ingressClasses to spec.unrestricted
            - fieldPath: .network.gatewayClasses
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                size(oldSelf.?network.?gatewayClasses.orValue([])) == 0 || !has(self.network) || has(self.network.gatewayClasses) ||
                has(self.unrestricted) && 'network.gatewayClasses' in self.unrestricted
              message: >-
                removing the list would allow every Gateway class; write [] (with server-side apply, [none.invalid]) to
                allow none, or add network.gatewayClasses to spec.unrestricted
            - fieldPath: .network.hosts
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                size(oldSelf.?network.?hosts.orValue([])) == 0 || !has(self.network) || has(self.network.hosts) ||
                has(self.unrestricted) && 'network.hosts' in self.unrestricted
              message: >-
                removing the list would allow redirects to every host; write [] (with server-side apply, [none.invalid]) to
                allow none, or add network.hosts to spec.unrestricted
            - fieldPath: .network.egress
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                size(oldSelf.?network.?egress.orValue([])) == 0 || !has(self.network) || has(self.network.egress) ||
                has(self.unrestricted) && 'network.egress' in self.unrestricted
              message: >-
                removing the list would allow every destination; write [] to allow none, or add network.egress to
                spec.unrestricted
            - fieldPath: .hosting.locations
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                !has(oldSelf.hosting.locations) || has(self.hosting.locations) ||
                !has(oldSelf.hosting.profile) || !has(self.hosting.profile) || self.hosting.profile != oldSelf.hosting.profile ||
                has(self.unrestricted) && 'hosting.locations' in self.unrestricted
              message: >-
                removing the last entry would allow every confirmed location of the profile; keep a location, or add
                hosting.locations to spec.unrestricted
            - fieldPath: .keys.providers
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                !oldSelf.?keys.?providers.hasValue() || size(self.?keys.?allowedStores.orValue([])) == 0 ||
                self.keys.externalStores == 'Allow' || has(self.keys.providers) ||
                has(self.unrestricted) && 'keys.providers' in self.unrestricted
              message: >-
                removing the last entry would allow every provider; remove allowedStores too to allow none, or add
                keys.providers to spec.unrestricted
            - fieldPath: .keys.providers
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                !oldSelf.?keys.?providers.hasValue() || !self.?keys.?providers.hasValue() ||
                self.keys.providers.all(now, has(now.addresses) ||
                !oldSelf.keys.providers.exists(old, old.name == now.name && has(old.addresses))) ||
                has(self.unrestricted) && 'keys.providers.addresses' in self.unrestricted
              message: >-
                removing a provider's last address would allow every address; remove the provider to allow none, or add
                keys.providers.addresses to spec.unrestricted
            - fieldPath: .network.egress
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                !oldSelf.?network.?egress.hasValue() || !self.?network.?egress.hasValue() ||
                self.network.egress.all(now, has(now.ports) ||
                oldSelf.network.egress.exists(old, old.cidr == now.cidr && !has(old.ports)) ||
                !oldSelf.network.egress.exists(old, old.cidr == now.cidr && has(old.ports))) ||
                has(self.unrestricted) && 'network.egress.ports' in self.unrestricted
              message: >-
                removing a destination's last port would allow every port; remove the destination to allow none, or add
                network.egress.ports to spec.unrestricted
            # Server-side apply drops a set whose last entry is removed, and with it a section that has no other applied field.
            - fieldPath: .access
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                has(self.access) || !has(oldSelf.access) || has(self.unrestricted) && 'access' in self.unrestricted ||
                size(oldSelf.access.?admins.orValue([])) == 0 &&
                size(oldSelf.access.?exec.orValue([])) == 0 &&
                size(oldSelf.access.?nodeIdentity.orValue([])) == 0
              message: >-
                removing the section, as server-side apply does with its last entry, would switch its rules off; keep an
                entry that matches nothing, like nobody in exec, or add access to spec.unrestricted
            - fieldPath: .images
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                has(self.images) || !has(oldSelf.images) || has(self.unrestricted) && 'images' in self.unrestricted ||
                size(oldSelf.images.?registries.orValue([])) == 0 &&
                size(oldSelf.images.?released.orValue([])) == 0
              message: >-
                removing the section, as server-side apply does with its last entry, would switch its rules off; keep an
                entry that matches nothing, like none.invalid, or add images to spec.unrestricted
            - fieldPath: .keys
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                has(self.keys) || !has(oldSelf.keys) || has(self.unrestricted) && 'keys' in self.unrestricted ||
                size(oldSelf.keys.?allowedStores.orValue([])) == 0 &&
                size(oldSelf.keys.?providers.orValue([])) == 0 &&
                size(oldSelf.keys.?allowedKeys.orValue([])) == 0
              message: >-
                removing the section, as server-side apply does with its last entry, would switch its rules off; keep an
                entry that matches nothing, like none.invalid, or add keys to spec.unrestricted
            - fieldPath: .network
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                has(self.network) || !has(oldSelf.network) || has(self.unrestricted) && 'network' in self.unrestricted ||
                size(oldSelf.network.?loadBalancerClasses.orValue([])) == 0 &&
                size(oldSelf.network.?ranges.orValue([])) == 0 &&
                size(oldSelf.network.?loadBalancerAnnotations.orValue([])) == 0 &&
                size(oldSelf.network.?ingressClasses.orValue([])) == 0 &&
                size(oldSelf.network.?gatewayClasses.orValue([])) == 0 &&
                size(oldSelf.network.?ingressAnnotations.orValue([])) == 0 &&
                size(oldSelf.network.?hosts.orValue([])) == 0 &&
                size(oldSelf.network.?podNetworks.orValue([])) == 0 &&
                size(oldSelf.network.?egress.orValue([])) == 0
              message: >-
                removing the section, as server-side apply does with its last entry, would switch its rules off; keep an
                entry that matches nothing, like none.invalid, or add network to spec.unrestricted
            - fieldPath: .storage
              reason: FieldValueForbidden
              rule: >-
                has(self.helmRevision) && self.helmRevision < oldSelf.?helmRevision.orValue(0) ||
                has(self.storage) || !has(oldSelf.storage) || has(self.unrestricted) && 'storage' in self.unrestricted ||
                size(oldSelf.storage.?classes.orValue([])) == 0 &&
                size(oldSelf.storage.?provisioners.orValue([])) == 0 &&
                size(oldSelf.storage.?inlineDrivers.orValue([])) == 0 &&
                size(oldSelf.storage.?snapshotClasses.orValue([])) == 0
              message: >-
                removing the section, as server-side apply does with its last entry, would switch its rules off; keep an
                entry that matches nothing, like none.invalid, or add storage to spec.unrestricted
            # A name that was left behind would confirm the next removal in advance.
            - fieldPath: .unrestricted
              reason: FieldValueForbidden
              rule: >-
                !has(self.unrestricted) || !self.unrestricted.exists(name,
                name == 'access' && has(self.access) ||
                name == 'images' && has(self.images) ||
                name == 'keys' && has(self.keys) ||
                name == 'network' && has(self.network) ||
                name == 'storage' && has(self.storage) ||
                name == 'access.admins' && size(self.?access.?admins.orValue([])) > 0 ||
                name == 'access.exec' && size(self.?access.?exec.orValue([])) > 0 ||
                name == 'access.nodeIdentity' && size(self.?access.?nodeIdentity.orValue([])) > 0 ||
                name == 'access.nodeProxy' && size(self.?access.?nodeProxy.orValue([])) > 0 ||
                name == 'access.identity' && self.?access.?identity.hasValue() ||
                name == 'access.identity.issuers.require' && self.?access.?identity.hasValue() && self.access.identity.issuers.all(one, has(one.require)) ||
                name == 'images.registries' && size(self.?images.?registries.orValue([])) > 0 ||
                name == 'storage.classes' && size(self.?storage.?classes.orValue([])) > 0 ||
                name == 'storage.provisioners' && size(self.?storage.?provisioners.orValue([])) > 0 ||
                name == 'network.ranges' && size(self.?network.?ranges.orValue([])) > 0 ||
                name == 'storage.snapshotClasses' && self.?storage.?snapshotClasses.hasValue() ||
                name == 'network.ingressClasses' && self.?network.?ingressClasses.hasValue() ||
                name == 'network.gatewayClasses' && self.?network.?gatewayClasses.hasValue() ||
                name == 'network.hosts' && self.?network.?hosts.hasValue() ||
                name == 'network.egress' && self.?network.?egress.hasValue() ||
                name == 'hosting.locations' && has(self.hosting.locations) ||
                name == 'keys.providers' && self.?keys.?providers.hasValue() ||
                name == 'keys.providers.addresses' && self.?keys.?providers.hasValue() && self.keys.providers.all(one, has(one.addresses)) ||
                name == 'network.egress.ports' && self.?network.?egress.hasValue() && self.network.egress.all(one, has(one.ports)))
              message: names an allow-list or a section that is set; remove its name from spec.unrestricted
            properties:
              country:
                description: The country that the region's nodes must be in, as an ISO 3166-1 alpha-2 code.
                type: string
                pattern: ^[A-Z]{2}$
              hosting:
                description: Where the nodes are, and what happens when one leaves.
                type: object
                x-kubernetes-validations:
                - rule: has(self.locations) || has(self.profile)
                  reason: FieldValueRequired
                  message: give locations, or the profile of a hosting system that has them, or both
                properties:
                  profile:
                    description: >-
                      The HostingProfile of the nodes' provider. A node must match its locations and required labels, and must
                      not be in a region that it refuses.
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                  locations:
                    description: >-
                      Where nodes may be. A node qualifies if its region and zone labels equal a location in the region's
                      country and its provider ID matches the pattern, if any. With a profile, a node must match both. Listing
                      an unconfirmed location of the profile here confirms it.
                    type: array
                    minItems: 1
                    maxItems: 100
                    x-kubernetes-list-type: atomic
                    items:
                      type: object
                      required: [region, zones, country]
                      properties:
                        region:
                          description: The value that a node's label topology.kubernetes.io/region must have.
                          $from: label_value
                        zones:
                          description: The values that a node's label topology.kubernetes.io/zone may have.
                          type: array
                          minItems: 1
                          maxItems: 100
                          x-kubernetes-list-type: set
                          items:
                            $from: label_value
                        country:
                          description: The location's country, as an ISO 3166-1 alpha-2 code.
                          type: string
                          pattern: ^[A-Z]{2}$
                        providerIDPattern:
                          description: >-
                            A regular expression (RE2) searched in the node's spec.providerID; anchor it with ^ and $. If
                            unset, the provider ID is not checked.
                          $from: provider_id_pattern
                  attestation:
                    description: Who may sign statements of where a node is hosted; see NodeAttestation.
                    type: object
                    x-kubernetes-validations:
                    - rule: 'has(self.authorities) ? self.threshold <= size(self.authorities) : !self.required'
                      reason: FieldValueInvalid
                      message: where attestations are required, authorities must be named, at least as many as threshold says
                    properties:
                      required:
                        description: Whether a node without a valid attestation is outside the region.
                        type: boolean
                        default: false
                      maxAge:
                        description: >-
                          How long after its issue an attestation is valid at most, such as 720h. If unset, only its own
                          expiry applies.
                        $from: duration
                        x-kubernetes-validations:
                        - rule: duration(self) > duration('0s')
                          message: must be longer than zero
                      threshold:
                        description: How many different authorities must sign an attestation.
                        type: integer
                        format: int32
                        minimum: 1
                        maximum: 16
                        default: 1
                      authorities:
                        description: Who may attest. Each has a key of its own.
                        type: array
                        minItems: 1
                        maxItems: 16
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys: [name]
                        items:
                          type: object
                          required: [name, publicKey]
                          x-kubernetes-validations:
                          # Not a pattern of publicKey itself: the server's answer would repeat a private key that was
                          # pasted by mistake, into whatever log it goes to.
                          - rule: self.publicKey.matches('^\\s*-----BEGIN PUBLIC KEY-----[A-Za-z0-9+/=\\s]+-----END PUBLIC KEY-----\\s*$')
                            fieldPath: .publicKey
                            reason: FieldValueInvalid
                            message: must be one PEM block "PUBLIC KEY", and never a private key
                          properties:
                            name:
                              description: The authority's name in messages.
                              $from: label_value
                            publicKey:
                              description: >-
                                Its public key in PEM: Ed25519, ECDSA P-256 or P-384, or RSA of 2048 to 8192 bits, whose
                                signatures are RSA-PSS with SHA-256.
                              type: string
                              maxLength: 4096
                            validUntil:
                              description: After this time its signatures are invalid, even earlier ones.
                              type: string
                              format: date-time
                              maxLength: 64
                  onLoss:
                    description: What happens to tenants' pods on a node that is no longer qualified.
                    type: object
                    # In full, because rules judge a default as it is written, without those within.
                    default: {action: Evict, gracePeriod: 30s, deadline: 10m}
                    x-kubernetes-validations:
                    - rule: duration(self.gracePeriod) <= duration(self.deadline)
                      fieldPath: .deadline
                      reason: FieldValueInvalid
                      message: deadline must not be shorter than gracePeriod
                    properties:
                      action:
                        description: Evict moves the pods to qualified nodes. Cordon only blocks new pods; running pods stay.
                        type: string
                        enum: [Evict, Cordon]
                        default: Evict
                      gracePeriod:
                        description: How long a node may be unqualified before its pods are evicted, like 30s or 1m30s.
                        default: 30s
                        $from: duration
                      deadline:
                        description: How long after the loss PodDisruptionBudgets are honored. Remaining pods are then deleted.
                        default: 10m
                        $from: duration
                      holdBelowPercent:
                        description: >-
                          A mass loss is held until an admin confirms it, if fewer than this percentage of the region's nodes
                          of the last 24 hours still qualify. Nodes that have moved are never held. 50 if unset; 0 holds nothing.
                        type: integer
                        format: int32
                        minimum: 0
                        maximum: 100
                      confirmedUntil:
                        description: >-
                          Confirms the held loss of the nodes that were lost up to this time. Copy it from status.hold.lastLoss,
                          or run kubectl rempart confirm-loss. It has no effect while it is in the future.
                        type: string
                        format: date-time
                  taintOutsideNodes:
                    description: Whether nodes outside every region get the taint rempart.dev/outside with effect NoSchedule.
                    type: boolean
                    default: false
              enforcement:
                description: >-
                  What the API server does with requests that violate the region's rules. Audit records them in the audit log,
                  Warn also warns the client, Enforce denies them. TenantWorkloads are placed, and moved off lost nodes, in
                  every mode.
                type: string
                enum: [Audit, Warn, Enforce]
                default: Audit
              pause:
                description: >-
                  An emergency pause, set by kubectl rempart pause. Nothing is evicted or rolled out, most rules only warn, and
                  lost nodes serve as before. The operator removes it when it expires. Do not commit it to Git.
                type: object
                required: [since, until, reason]
                x-kubernetes-validations:
                - rule: self.since < self.until && self.until - self.since <= duration('168h')
                  fieldPath: .until
                  reason: FieldValueInvalid
                  message: until must be after since, by at most 7 days
                properties:
                  since: {type: string, format: date-time, description: When the pause began.}
                  until: {type: string, format: date-time, description: When the pause ends.}
                  reason: {type: string, minLength: 1, maxLength: 256, description: 'Why, for the status and the report.'}
              language:
                description: The language of denials, reports, events and the matching conditions.
                type: string
                enum: [en, fr]
                default: en
              podSecurity:
                description: >-
                  The Pod Security admission level of the region's namespaces, set through their pod-security.kubernetes.io/
                  labels: audit in Audit mode, also warn in Warn mode, also enforce in Enforce mode. Unmanaged leaves these
                  labels alone.
                type: string
                enum: [Restricted, Baseline, Unmanaged]
                default: Restricted
              namespaceSelector:
                description: >-
                  A label selector for the region's namespaces. If unset, those whose label rempart.dev/region names the
                  region.
                type: object
                minProperties: 1
                x-kubernetes-map-type: atomic
                properties:
                  matchLabels:
                    description: Labels that a namespace must have.
                    type: object
                    minProperties: 1
                    maxProperties: 20
                    additionalProperties: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$'}
                  matchExpressions:
                    description: Further label requirements.
                    type: array
                    minItems: 1
                    maxItems: 20
                    x-kubernetes-list-type: atomic
                    items:
                      type: object
                      required: [key, operator]
                      x-kubernetes-validations:
                      - rule: (self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)
                        fieldPath: .values
                        reason: FieldValueInvalid
                        message: In and NotIn need values, Exists and DoesNotExist take none
                      properties:
                        key:
                          description: A label's key.
                          type: string
                          minLength: 1
                          maxLength: 316
                          pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                        operator:
                          description: How the label relates to the values.
                          type: string
                          enum: [In, NotIn, Exists, DoesNotExist]
                        values:
                          description: For In and NotIn.
                          type: array
                          maxItems: 100
                          x-kubernetes-list-type: atomic
                          items: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$'}
              exemptNamespaces:
                description: Namespaces exempt from all rules, besides kube-system and Rempart's own.
                type: array
                maxItems: 100
                x-kubernetes-list-type: set
                items: {$from: object_name}
              helmRevision:
                description: >-
                  Set by Rempart's chart. An update that lowers it is a helm rollback, which may remove allow-lists without naming
                  them in unrestricted.
                type: integer
                format: int32
                minimum: 1
              unrestricted:
                description: >-
                  Allow-lists or sections that are removed on purpose, like access.exec. An update that removes the last entry of a list,
                  and so would allow everything, is denied unless the list is named here. It has no other effect.
                type: array
                maxItems: 32
                x-kubernetes-list-type: set
                items:
                  type: string
                  maxLength: 63
                  enum:
                  - access
                  - images
                  - keys
                  - network
                  - storage
                  - access.admins
                  - access.exec
                  - access.identity
                  - access.identity.issuers.require
                  - access.nodeIdentity
                  - access.nodeProxy
                  - hosting.locations
                  - images.registries
                  - keys.providers
                  - keys.providers.addresses
                  - network.egress
                  - network.egress.ports
                  - network.gatewayClasses
                  - network.hosts
                  - network.ingressClasses
                  - network.ranges
                  - storage.classes
                  - storage.provisioners
                  - storage.snapshotClasses
              images:
                description: Which images pods may run. Any if unset.
                type: object
                properties:
                  registries:
                    description: >-
                      Allowed registries (registry.example, registry.example:5000) or paths below them
                      (registry.example/team). Any if empty. Docker Hub is docker.io.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: registry}
                  requireDigest:
                    description: Whether images must be pinned by digest.
                    type: boolean
                    default: true
                  requireRelease:
                    description: Whether an image's digest must be a released one.
                    type: boolean
                    default: false
                  released:
                    description: Digests of the images that are released to the region.
                    type: array
                    maxItems: 10000
                    x-kubernetes-list-type: atomic
                    items: {$from: image_digest}
              storage:
                description: Where tenants' volumes may be. Unrestricted if unset.
                type: object
                x-kubernetes-validations:
                - rule: '!has(self.provisioners) || size(self.provisioners) == 0 || (has(self.classes) && size(self.classes) > 0)'
                  reason: FieldValueRequired
                  message: provisioners are of the classes that are listed; list the classes too
                - rule: '!has(self.requireEncryption) || !self.requireEncryption || (has(self.classes) && size(self.classes) > 0)'
                  reason: FieldValueRequired
                  message: requireEncryption applies to the listed classes; list them in classes
                properties:
                  classes:
                    description: Storage classes that a claim may use. Any if empty.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: object_name}
                  provisioners:
                    description: >-
                      Allowed provisioners for StorageClasses of these names, and drivers for their PersistentVolumes. Any if
                      empty.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: object_name}
                  inlineDrivers:
                    description: CSI drivers allowed for a pod's inline volumes, if classes is set.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: object_name}
                  requireEncryption:
                    description: Whether the listed classes and their volumes must be encrypted. False if unset.
                    type: boolean
                  encryptingDrivers:
                    description: How drivers encrypt, besides the built-in ones. Applies only with requireEncryption.
                    type: array
                    maxItems: 10
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys: [name]
                    items:
                      type: object
                      required: [name]
                      x-kubernetes-validations:
                      - rule: has(self.parameter) == has(self.values) && has(self.parameter) != (has(self.always) && self.always)
                        reason: FieldValueInvalid
                        message: set either parameter and values, or always to true
                      properties:
                        name:
                          $from: object_name
                          description: The provisioner of a StorageClass, or the name of a CSI driver.
                        parameter:
                          $from: annotation_key
                          description: The StorageClass parameter that switches encryption on.
                        values:
                          description: The values of that parameter with which the driver encrypts.
                          type: array
                          minItems: 1
                          maxItems: 10
                          x-kubernetes-list-type: set
                          items: {type: string, minLength: 1, maxLength: 253, pattern: '^[ -~]+$'}
                        always:
                          description: Whether the driver never stores unencrypted data, whatever its parameters.
                          type: boolean
                  snapshotClasses:
                    description: >-
                      VolumeSnapshotClasses that a VolumeSnapshot may use. Any if unset; an empty list denies all snapshots.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: object_name}
              network:
                description: Where tenants' Services may send traffic. Unrestricted if unset.
                type: object
                properties:
                  allowExternalName:
                    description: Whether a Service may be of type ExternalName.
                    type: boolean
                    default: false
                  allowDefaultLoadBalancer:
                    description: Whether a LoadBalancer Service may have no class, which selects the cloud provider's own load balancer.
                    type: boolean
                  loadBalancerClasses:
                    description: Classes that a LoadBalancer Service may name.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: object_name}
                  ranges:
                    description: >-
                      Address ranges allowed for hand-written endpoints and for the address that a LoadBalancer Service
                      requests. Any if empty.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: cidr}
                  loadBalancerAnnotations:
                    description: >-
                      Load balancer annotation keys, such as service.beta.kubernetes.io/…, that a LoadBalancer Service may
                      have. Others are denied.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: annotation_key}
                  ingressClasses:
                    description: Classes that an Ingress may use. Any if unset; an empty list denies all Ingresses.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: object_name}
                  gatewayClasses:
                    description: Classes that a Gateway may use. Any if unset; an empty list denies all Gateways.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: object_name}
                  ingressAnnotations:
                    description: >-
                      Annotation keys that an Ingress may have although they send traffic elsewhere or call another service,
                      such as nginx.ingress.kubernetes.io/auth-url. Applies if ingressClasses is set.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: annotation_key}
                  hosts:
                    description: >-
                      Host names that proxies may send to besides Services; *.shop.example stands for all names below
                      shop.example. If given, routes may redirect clients only to these.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items:
                      type: string
                      maxLength: 253
                      pattern: ^(\*\.)?[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                  podNetworks:
                    description: >-
                      Allowed values of the pod annotations k8s.v1.cni.cncf.io/networks and v1.multus-cni.io/default-network,
                      if egress is set. If empty, such pods are denied. Network policies do not apply on these networks. Name
                      them with a namespace that tenants cannot write to.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: pod_networks}
                  egress:
                    description: >-
                      Where pods may send traffic, besides their own namespace and cluster DNS. If set, in Enforce mode, each
                      of the region's namespaces gets the NetworkPolicy rempart-default-deny.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: atomic
                    items:
                      type: object
                      required: [cidr]
                      properties:
                        cidr:
                          description: An address range.
                          $from: network
                        ports:
                          description: Allowed ports. All if unset.
                          type: array
                          minItems: 1
                          maxItems: 20
                          x-kubernetes-list-type: atomic
                          items:
                            type: object
                            required: [port]
                            x-kubernetes-validations:
                            - rule: '!has(self.endPort) || self.endPort >= self.port'
                              fieldPath: .endPort
                              reason: FieldValueInvalid
                              message: must not be below port
                            properties:
                              protocol:
                                description: The transport protocol.
                                type: string
                                enum: [TCP, UDP, SCTP]
                                default: TCP
                              port: {type: integer, format: int32, minimum: 1, maximum: 65535, description: 'The port, or the first of a range.'}
                              endPort: {type: integer, format: int32, minimum: 1, maximum: 65535, description: The last port.}
              keys:
                description: Where tenants may read secrets from. Unrestricted if unset.
                type: object
                properties:
                  externalStores:
                    description: Whether External Secrets stores are denied, except those in allowedStores.
                    type: string
                    enum: [Deny, Allow]
                    default: Deny
                  allowedStores:
                    description: Names of SecretStores and ClusterSecretStores that tenants may use.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: object_name}
                  providers:
                    description: Providers that allowedStores may use, if externalStores is Deny. Any if unset.
                    type: array
                    minItems: 1
                    maxItems: 20
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys: [name]
                    items:
                      type: object
                      required: [name]
                      properties:
                        name:
                          description: A provider as External Secrets names it in spec.provider, like vault.
                          type: string
                          maxLength: 63
                          pattern: ^[a-z][A-Za-z0-9]{0,62}$
                        addresses:
                          description: >-
                            Allowed store addresses, matched exactly, such as https://vault.example:8200. A store without an
                            address does not match. Any if unset. Only for providers whose address field Rempart knows.
                          type: array
                          minItems: 1
                          maxItems: 10
                          x-kubernetes-list-type: set
                          items: {$from: provider_address}
                      x-kubernetes-validations:
                      - rule: "!has(self.addresses) || self.name in ['akeyless', 'azurekv', 'barbican', 'beyondtrust', 'beyondtrustworkloadcredentials', 'chef', 'conjur', 'crd', 'dvls', 'fortanix', 'gitlab', 'infisical', 'kubernetes', 'ngrok', 'onboardbase', 'onepassword', 'openBao', 'ovh', 'passbolt', 'passworddepot', 'pulumi', 'scaleway', 'secretserver', 'senhasegura', 'vault', 'webhook']"
                        message: "no single address is known of this provider: leave it out, and its stores may be anywhere"
                        fieldPath: .addresses
                  allowedKeys:
                    description: >-
                      Encryption key IDs allowed in the parameters of the region's storage classes, if externalStores is Deny.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: key_id}
                x-kubernetes-validations:
                - rule: "!has(self.providers) || (self.externalStores == 'Deny' && has(self.allowedStores) && size(self.allowedStores) > 0)"
                  message: "is of the stores of allowedStores, where externalStores is Deny: list those"
                  fieldPath: .providers
              tenantKeys:
                description: TenantKey settings reserved for the region's admins.
                type: object
                properties:
                  destructionDelay:
                    $from: key_period
                    description: >-
                      The waiting period before a key is destroyed, like 30d or 72h; 21d if unset. Until it ends, the tenant or
                      an admin can cancel.
                  returning:
                    description: >-
                      Decides whether a TenantKey that was deleted and recreated, or restored from a backup, gets the HSM's
                      existing key of that name. Without an entry it waits. The first matching entry applies. Keep it for as
                      long as the former key is used.
                    type: array
                    maxItems: 1000
                    x-kubernetes-list-type: atomic
                    items:
                      type: object
                      required: [createdUntil, use]
                      properties:
                        namespace:
                          description: The TenantKey's namespace. All if unset.
                          type: string
                          minLength: 1
                          maxLength: 63
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        name:
                          description: Its name. All if unset.
                          type: string
                          minLength: 1
                          maxLength: 63
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        createdUntil:
                          description: >-
                            Matches only TenantKeys whose metadata.creationTimestamp is not after this, so a later one needs a
                            new decision.
                          type: string
                          format: date-time
                          maxLength: 64
                        use:
                          description: >-
                            FormerKey reuses the newest key of that name, so existing data stays readable. NewKey creates a
                            key that cannot decrypt that data.
                          type: string
                          enum: [FormerKey, NewKey]
                        keyUID:
                          description: >-
                            With FormerKey, which of several former keys: the UID of the TenantKey that it was created for. The
                            newest if unset.
                          type: string
                          minLength: 1
                          maxLength: 128
                        otherKeyUIDs:
                          description: >-
                            With FormerKey, namespace and name: further keys of that name. They decrypt and verify what they wrote,
                            and are destroyed together with the key.
                          type: array
                          maxItems: 32
                          x-kubernetes-list-type: set
                          items: {type: string, minLength: 1, maxLength: 128}
                  quotas:
                    description: >-
                      How much of the HSM a namespace may take. At a quota it gets no new key. Its existing keys still work, and
                      at the quota of versions each rotates at most 3 times a day.
                    type: array
                    maxItems: 1000
                    x-kubernetes-list-type: atomic
                    items:
                      type: object
                      properties:
                        namespace:
                          description: If unset, the entry applies to each namespace that sets no such quota itself.
                          type: string
                          minLength: 1
                          maxLength: 63
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        keys: {type: integer, format: int32, minimum: 1, maximum: 1000000, description: "Keys, also those of deleted TenantKeys; 100 if unset."}
                        versions: {type: integer, format: int32, minimum: 1, maximum: 1000000, description: Versions of all those keys; 500 if unset.}
                  rateLimits:
                    description: >-
                      Uses of keys beyond a namespace's limit get 429 with Retry-After. Each item of a batch is a use, and each
                      replica of the key service counts its own.
                    type: array
                    maxItems: 1000
                    x-kubernetes-list-type: atomic
                    items:
                      type: object
                      required: [usesPerSecond]
                      properties:
                        namespace:
                          description: If unset, the limit applies to each namespace without its own entry.
                          type: string
                          minLength: 1
                          maxLength: 63
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        usesPerSecond: {type: integer, format: int32, minimum: 1, maximum: 1000000, description: The sustained rate.}
                        burst: {type: integer, format: int32, minimum: 1, maximum: 1000000, description: Uses at once after a pause; usesPerSecond if unset.}
              access:
                description: >-
                  Restricts access beyond RBAC. An empty list leaves it to RBAC, except that without admins only
                  system:masters may write the stores named in keys.allowedStores.
                type: object
                properties:
                  admins:
                    description: >-
                      Who may move namespaces in and out of the region, and change the region, as group:<name> or user:<name>.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: identity}
                  exec:
                    description: >-
                      Who may exec, attach, forward ports and use the API server's proxy, and add ephemeral containers. The
                      entry nobody matches no one, so [nobody] denies everyone.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: identity, pattern: '^((group|user):.+|nobody)$'}
                  nodeIdentity:
                    description: >-
                      Who may change the location and provider ID of a node in the region, and must confirm the location that
                      a joining node reports.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: identity}
                  nodeProxy:
                    description: >-
                      Who may use nodes/proxy on the region's nodes, which reaches every pod there. The kubelet's metrics and
                      stats paths stay open. The entry nobody matches no one, so [nobody] denies everyone.
                    type: array
                    maxItems: 100
                    x-kubernetes-list-type: set
                    items: {$from: identity, pattern: '^((group|user):.+|nobody)$'}
                  support:
                    description: >-
                      Allows time-limited support access that a tenant approves, see SupportAccess. Its rules deny in every
                      enforcement mode. If unset, no support account can be created, and none gets a token.
                    type: object
                    required: [staff, approvers]
                    properties:
                      staff:
                        description: Who may request tokens of a support account, as group:<name> or user:<name>.
                        type: array
                        minItems: 1
                        maxItems: 100
                        x-kubernetes-list-type: set
                        items: {$from: identity}
                      approvers:
                        description: Who may approve support access, where RBAC also allows it. Staff can never approve.
                        type: array
                        minItems: 1
                        maxItems: 100
                        x-kubernetes-list-type: set
                        items: {$from: identity}
                      maxDuration:
                        description: The longest time from an approval to its end, from 15m to 168h.
                        $from: duration
                        default: 8h
                        x-kubernetes-validations:
                        - rule: duration(self) >= duration('15m') && duration(self) <= duration('168h')
                          message: must be a duration from 15m to 168h, like 8h
                  identity:
                    description: >-
                      Requires a login from a listed issuer for writes and exec in the region's namespaces, and limits the
                      service account tokens that can be requested there. Admission cannot see reads.
                    type: object
                    required: [issuers]
                    x-kubernetes-validations:
                    - fieldPath: .supportIssuer
                      rule: '!has(self.supportIssuer) || size(self.issuers) > 1 && self.issuers.exists(one, one.name == self.supportIssuer)'
                      message: must name one of at least two issuers
                    properties:
                      enforcement:
                        description: The mode of the identity rules. It does not follow spec.enforcement.
                        type: string
                        enum: [Audit, Warn, Enforce]
                        default: Audit
                      issuers:
                        description: The identity providers that people log in with.
                        type: array
                        minItems: 1
                        maxItems: 16
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys: [name]
                        x-kubernetes-validations:
                        - rule: self.all(a, self.all(b, a.name == b.name || !a.usernamePrefix.startsWith(b.usernamePrefix)))
                          message: one usernamePrefix starts with another; give each issuer its own, and end it with a colon
                        items:
                          type: object
                          required: [name, usernamePrefix]
                          properties:
                            name:
                              description: The issuer's name in messages and reports.
                              type: string
                              maxLength: 63
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            usernamePrefix:
                              description: What the API server puts before the names of this issuer's users.
                              $from: login_word
                              x-kubernetes-validations:
                              - rule: "!self.startsWith('system:') && !'system:'.startsWith(self)"
                                message: "overlaps Kubernetes' own prefix system:; choose another, like acme:"
                            require:
                              description: >-
                                A login needs one of the listed values for each key of its userInfo.extra, such as
                                rempart.dev/amr. If unset, it needs a token with a jti claim.
                              type: object
                              # With these limits, RP-714 fits the API server's 100,000 characters for an expression.
                              minProperties: 1
                              maxProperties: 3
                              x-kubernetes-validations:
                              - rule: self.all(key, size(key) <= 63 && key.matches('^[a-z0-9.-]+/[a-z0-9._-]+$'))
                                message: write each key like rempart.dev/amr, in at most 63 characters
                              additionalProperties:
                                type: array
                                minItems: 1
                                maxItems: 8
                                x-kubernetes-list-type: set
                                items: {$from: login_word, maxLength: 100}
                            url:
                              description: The tokens' iss claim. A login whose extra rempart.dev/iss differs is denied.
                              $from: login_word
                              pattern: ^https://[!-~]+$
                            clientID:
                              description: The tokens' audience, for kubectl rempart identity config; kubernetes if unset.
                              $from: login_word
                            usernameClaim:
                              description: The claim with the user's name, for that command; sub if unset.
                              $from: login_word
                            groupsClaim:
                              description: The claim with the user's groups, for that command; groups if unset.
                              $from: login_word
                      except:
                        description: >-
                          Break-glass accounts and controllers that need no login, as group:<name> or user:<name>. The group
                          system:masters is not excepted unless it is listed.
                        type: array
                        maxItems: 50
                        x-kubernetes-list-type: set
                        items:
                          $from: identity
                          x-kubernetes-validations:
                          - rule: "!self.endsWith(':') && size(bytes(self)) <= 253"
                            message: must be a whole name of at most 253 bytes, not a prefix
                      maxTokenDuration:
                        description: The longest life of a requested service account token, from 10m to 24h.
                        $from: duration
                        default: 1h
                        x-kubernetes-validations:
                        - rule: duration(self) >= duration('10m') && duration(self) <= duration('24h')
                          message: must be a duration from 10m to 24h, like 1h
                      supportIssuer:
                        description: The issuer that support staff must come from. Approvers must then come from another.
                        type: string
                        maxLength: 63
          status:
            description: >-
              Written only by the operator, which preserves conditions of other types. In Enforce mode, their writers must be
              listed in spec.access.admins if it is set.
            type: object
            default: {observedGeneration: -1}
            properties:
              observedGeneration: {$from: observed_generation}
              nodes:
                description: How many nodes are in the region and how many are not.
                type: object
                properties:
                  qualified:
                    description: Nodes in the region.
                    type: integer
                    format: int32
                  outside:
                    description: Nodes that are not in the region.
                    type: integer
                    format: int32
                  zones:
                    description: The region's nodes, counted by zone.
                    type: object
                    additionalProperties: {type: integer, format: int32}
              outside:
                description: The first 50 nodes outside the region, by name, with the reason.
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [node]
                items:
                  type: object
                  required: [node, reason]
                  properties:
                    node: {type: string, description: The node's name.}
                    reason: {type: string, description: 'Why it is outside, as one CamelCase word.'}
                    message: {type: string, description: 'What was found on the node, and what is required.'}
              outsideOmitted:
                description: How many more nodes are outside than are listed.
                type: integer
                format: int32
              hold:
                description: A mass loss of nodes that waits for an admin. Absent if there is none.
                type: object
                properties:
                  nodes: {type: integer, format: int32, description: How many lost nodes keep their pods.}
                  lastLoss: {type: string, format: date-time, description: The value of spec.hosting.onLoss.confirmedUntil that confirms this loss.}
              podsOutside:
                description: How many pods of the region run on nodes outside it. Absent if there is none.
                type: integer
                format: int32
              checks:
                description: The operator's heartbeat, and its result for each check.
                type: object
                properties:
                  time: {type: string, format: date-time, description: 'The heartbeat. After three intervals without one, the whole status is stale.'}
                  intervalSeconds: {type: integer, format: int64, description: How often the heartbeat is written.}
                  auditIntervalSeconds: {type: integer, format: int64, description: How often the audit runs; 0 if it is off.}
                  results:
                    description: One entry for each check.
                    type: array
                    x-kubernetes-list-type: atomic
                    items:
                      type: object
                      properties:
                        check: {type: string, description: The check's id.}
                        result: {type: string, description: 'Holds, Violated, Unknown or NotConfigured.'}
                        message: {type: string, description: Why it is violated or unknown.}
              workloads:
                description: How many TenantWorkloads name this region.
                type: integer
                format: int32
              namespaces:
                description: Which namespaces of the cluster the regions govern.
                type: object
                properties:
                  governed:
                    description: Namespaces that this region governs.
                    type: integer
                    format: int32
                  inNoRegion:
                    description: Namespaces of the cluster that no region governs, and that none exempts.
                    type: integer
                    format: int32
                  namesInNoRegion:
                    description: The first 50 of those, by name.
                    type: array
                    x-kubernetes-list-type: set
                    items: {type: string}
                  mislabelled:
                    description: The first 50 of those that have the label rempart.dev/region. It names a region that does not exist or does not select them.
                    type: array
                    x-kubernetes-list-type: atomic
                    items:
                      type: object
                      properties:
                        name: {type: string, description: The namespace.}
                        region: {type: string, description: The label's value.}
                  operator:
                    description: The operator's own namespace, which every region exempts.
                    type: string
                  unguarded:
                    description: Namespaces of the region in which the operator cannot write its managed objects. Absent if none.
                    type: integer
                    format: int32
                  firstUnguarded:
                    description: The first of those, and why.
                    type: string
                    maxLength: 1024
              audit:
                description: The last audit of existing objects in the region's namespaces.
                type: object
                properties:
                  objects:
                    description: Objects evaluated.
                    type: integer
                    format: int64
                  violations:
                    description: Violations found; see status.violations.
                    type: integer
                    format: int64
                  lastJudged:
                    description: When the last audit ran.
                    type: string
                    format: date-time
                  scope:
                    description: A digest of the spec's generation and the namespaces that this audit covered.
                    type: string
                  outdated:
                    description: True if the spec or the set of namespaces changed since this audit. Its counts then prove nothing.
                    type: boolean
                  leftOut:
                    description: What the audit could not read, which may hide more violations. Absent if it read everything.
                    type: string
                    maxLength: 1024
              violations:
                description: >-
                  Violations in existing objects, counted by rule, one per offending value. Rules without violations are
                  omitted.
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [rule]
                items:
                  type: object
                  required: [rule, count]
                  properties:
                    rule: {type: string, description: 'The rule, see kubectl rempart explain rule.'}
                    count: {type: integer, format: int64, description: Number of violations.}
                    objects:
                      description: The first 5 violating objects, such as Pod acme/web.
                      type: array
                      items: {type: string, maxLength: 600}
              gate:
                description: The last self-test of the admission policies; see the condition SelfTested.
                type: object
                properties:
                  lastHeld:
                    description: >-
                      When the self-test last passed: every probe was denied or admitted as expected.
                    type: string
                    format: date-time
                  refused:
                    description: Probes that were denied, each by the expected rule.
                    type: integer
                    format: int32
                  admitted:
                    description: Compliant probes that were admitted.
                    type: integer
                    format: int32
                  notProbed:
                    description: Rules that the operator cannot probe, such as those on the requesting user.
                    type: array
                    x-kubernetes-list-type: set
                    items: {type: string}
              conditions: {$from: conditions}
