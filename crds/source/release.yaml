# Release as written by hand. hack/generate makes crds/rempart.dev_releases.yaml of it; fragments.yaml says what $from
# stands for.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: releases.rempart.dev
spec:
  group: rempart.dev
  scope: Cluster
  names:
    kind: Release
    listKind: ReleaseList
    plural: releases
    singular: release
    categories: [rempart]
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - {name: Channel, type: string, jsonPath: .spec.channel}
    - {name: Version, type: string, jsonPath: .spec.version}
    - {name: State, type: string, jsonPath: .status.state}
    - {name: Verified, type: string, jsonPath: '.status.conditions[?(@.type=="Verified")].status'}
    - {name: Evaluated, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Evaluated")].status'}
    - {name: Approved, type: string, jsonPath: '.status.conditions[?(@.type=="Approved")].status'}
    - {name: Message, type: string, priority: 1, jsonPath: .status.message}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    schema:
      openAPIV3Schema:
        description: >-
          A Release is one version of a supplier's images, and optionally its Helm chart. It rolls out in the region wave by wave, after the images'
          signatures are verified and enough approvers have signed it.
        type: object
        required: [spec]
        properties:
          apiVersion: {$from: api_version}
          kind: {$from: kind}
          metadata: {type: object}
          spec:
            description: What is released. Images, chart, version, channel and airlock cannot change.
            type: object
            required: [airlock, channel, version, images]
            x-kubernetes-validations:
            - rule: "!has(oldSelf.attempt) || (has(self.attempt) && self.attempt >= oldSelf.attempt)"
              fieldPath: .attempt
              message: "cannot go down: approvals of the attempts before would count again"
            - rule: has(self.chart) == has(oldSelf.chart)
              fieldPath: .chart
              message: cannot be changed; make another Release
            properties:
              airlock:
                description: The Airlock whose rules apply.
                type: string
                minLength: 1
                maxLength: 253
                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                x-kubernetes-validations:
                - {rule: self == oldSelf, message: cannot be changed; make another Release}
              channel:
                description: The channel that workloads follow, such as web. Its versions only increase.
                $from: label_value
                x-kubernetes-validations:
                - {rule: self == oldSelf, message: cannot be changed; make another Release}
              version:
                description: A semantic version, such as 2.4.1.
                type: string
                minLength: 1
                maxLength: 128
                pattern: ^v?[0-9]{1,9}(\.[0-9]{1,9}){0,2}(-[0-9A-Za-z-]+(\.[0-9A-Za-z-]+)*)?(\+[0-9A-Za-z-]+(\.[0-9A-Za-z-]+)*)?$
                x-kubernetes-validations:
                - {rule: self == oldSelf, message: cannot be changed; make another Release}
              images:
                description: The images, each by its digest.
                type: array
                minItems: 1
                maxItems: 50
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                x-kubernetes-validations:
                - {rule: self == oldSelf, message: cannot be changed; make another Release}
                items:
                  type: object
                  required: [name, ref]
                  properties:
                    name:
                      description: The image's name in a workload's spec.update.images.
                      $from: label_value
                    ref:
                      description: Repository and digest, without the registry's host, such as acme/web@sha256:….
                      type: string
                      minLength: 1
                      maxLength: 325
                      pattern: ^[a-z0-9]+([._-]+[a-z0-9]+)*(/[a-z0-9]+([._-]+[a-z0-9]+)*)*@sha256:[0-9a-f]{64}$
              chart:
                description: >-
                  The Helm chart that installs the images. Approvers review what it changes. Workloads get it from Helm or Flux,
                  and the operator writes no images into them.
                type: object
                required: [ref]
                x-kubernetes-validations:
                - {rule: self == oldSelf, message: cannot be changed; make another Release}
                properties:
                  ref:
                    description: Repository and digest, without the registry's host, such as acme/charts/web@sha256:….
                    type: string
                    minLength: 1
                    maxLength: 325
                    pattern: ^[a-z0-9]+([._-]+[a-z0-9]+)*(/[a-z0-9]+([._-]+[a-z0-9]+)*)*@sha256:[0-9a-f]{64}$
                  version:
                    description: The version in its Chart.yaml. spec.version if unset.
                    type: string
                    minLength: 1
                    maxLength: 128
                    pattern: ^v?[0-9]{1,9}(\.[0-9]{1,9}){0,2}(-[0-9A-Za-z-]+(\.[0-9A-Za-z-]+)*)?(\+[0-9A-Za-z-]+(\.[0-9A-Za-z-]+)*)?$
              urgent:
                description: The release overtakes one that is rolling out. Approvers sign this field, so a change needs new approvals.
                type: object
                required: [reason]
                properties:
                  reason:
                    description: Why it is urgent.
                    type: string
                    minLength: 1
                    maxLength: 200
                  soak:
                    description: No wave soaks for longer than this. 10m if unset.
                    $from: duration
                  ignoreWindows:
                    description: It also rolls out outside maintenance windows.
                    type: boolean
              paused:
                description: While true, no further workload gets the release.
                type: boolean
              aborted:
                description: >-
                  If true, workloads roll back to the previous release. An aborted release needs new approvals, for a higher
                  attempt.
                type: boolean
              attempt:
                description: >-
                  Set it above status.attempt to retry a release after a rollback or an abort. After an abort, approvals are
                  valid for one attempt only.
                type: integer
                format: int32
                minimum: 1
                maximum: 1000
          status:
            description: Written only by the operator, which preserves conditions of other types.
            type: object
            default: {observedGeneration: -1}
            properties:
              observedGeneration: {$from: observed_generation}
              evaluation:
                description: What the evaluator found in the quarantine. The conditions Evaluated and Promoted sum it up.
                type: object
                properties:
                  uid: {description: "The metadata.uid of the Release that it is about.", type: string, maxLength: 64}
                  attempt: {description: The attempt that it is about., type: integer, format: int32}
                  rules: {description: "The digest of the Airlock's rules that were applied.", type: string, maxLength: 64}
                  result: {description: "The worst of its checks, by the newest evidence.", type: string, enum: [Passed, Failed, Error]}
                  message: {description: 'The result, in words.', type: string, maxLength: 1024}
                  checks:
                    description: One per image and kind of evidence that the Airlock requires.
                    type: array
                    maxItems: 202
                    x-kubernetes-list-type: atomic
                    items:
                      type: object
                      required: [name, result, reason]
                      properties:
                        image: {description: "The image's name in spec.images.", type: string, maxLength: 63}
                        name: {description: What is checked., type: string, enum: [source, signature, sbom, provenance, vulnerabilities]}
                        result: {description: Error means that the result is unknown., type: string, enum: [Passed, Failed, Error]}
                        reason: {description: "Why, as one CamelCase word.", type: string, maxLength: 63}
                        message: {description: 'Why, in words.', type: string, maxLength: 1024}
                        evidence:
                          description: The digests of the blobs that the check used. An approval pins them.
                          type: array
                          maxItems: 256
                          x-kubernetes-list-type: atomic
                          items: {type: string, maxLength: 71}
                  findings:
                    description: How many vulnerabilities of each severity the newest reports have, without those that VEX dismisses.
                    type: object
                    maxProperties: 5
                    additionalProperties: {type: integer, format: int32}
                  blocking:
                    description: The first 200 ids of the vulnerabilities above maxSeverity, and of the gaps in its scans.
                    type: array
                    maxItems: 200
                    x-kubernetes-list-type: atomic
                    items: {type: string, maxLength: 128}
                  accepted:
                    description: The findings that approvers accepted, while that has not expired.
                    type: array
                    maxItems: 200
                    x-kubernetes-list-type: atomic
                    items:
                      type: object
                      properties:
                        id: {description: "The vulnerability.", type: string, maxLength: 128}
                        by: {description: "The approver.", type: string, maxLength: 63}
                        reason: {description: "Why, in the approver's words.", type: string, maxLength: 200}
                        until: {description: When it expires., type: string, format: date-time}
                  promotion:
                    description: Whether the images were copied to the region's registry.
                    type: object
                    properties:
                      reason: {description: "Promoted, or what it waits for, as one CamelCase word.", type: string, maxLength: 63}
                      message: {description: 'The same, in words.', type: string, maxLength: 1024}
              state:
                description: The release's state.
                type: string
                enum: [Pending, Waiting, RollingOut, Paused, RolledOut, GoingBack, WentBack, Stopped, Aborted, Superseded]
              message:
                description: What it waits for, or why it is in this state.
                type: string
                maxLength: 1024
              attempt:
                description: The attempt that this status describes.
                type: integer
                format: int32
              uid:
                description: >-
                  The metadata.uid of the Release that this status describes. A status copied from another Release admits
                  nothing.
                type: string
                maxLength: 64
              region:
                description: The SovereignRegion that admits the images. Kept until the Release is deleted.
                type: string
                maxLength: 63
              approvers:
                description: Approvers with a valid approval.
                type: array
                maxItems: 16
                x-kubernetes-list-type: set
                items: {type: string}
              approvals: {$from: approval_records}
              since: {type: string, format: date-time, description: When it entered its state.}
              keys:
                description: The keys that verified its images.
                type: array
                maxItems: 800
                x-kubernetes-list-type: atomic
                items:
                  type: object
                  required: [image, name, id, trusted]
                  properties:
                    image: {type: string, description: The image's name in spec.images.}
                    name: {type: string, description: The key's name in the Airlock at that time.}
                    id: {type: string, description: "The id of the key or keyless identity, or unsigned."}
                    trusted: {type: boolean, description: Whether the Airlock still accepts this key for the image.}
              waves:
                description: Progress by wave.
                type: array
                maxItems: 20
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                items:
                  type: object
                  required: [name, state]
                  properties:
                    name: {type: string, description: The wave's name.}
                    state:
                      description: The wave's state.
                      type: string
                      enum: [Waiting, Empty, Updating, Soaking, Done, Broken]
                    started: {type: string, format: date-time, description: When its first workload got the release.}
                    soakStarted: {type: string, format: date-time, description: When its soak began.}
                    soakUntil: {type: string, format: date-time, description: When it is done if nothing breaks.}
                    updated: {type: integer, format: int32, description: Workloads that are ready with the release.}
                    total: {type: integer, format: int32, description: Workloads of the wave.}
                    workloads:
                      description: The workloads that block the wave, were left out or failed. A release names at most 1,000.
                      type: array
                      maxItems: 1000
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        required: [name, state, reason]
                        properties:
                          name: {type: string, description: "namespace/name of a TenantWorkload, namespace/kind/name, or namespace/* for all."}
                          state: {type: string, enum: [Blocking, LeftOut, Failed], description: What it means for the wave.}
                          reason: {type: string, description: Why.}
                          runs: {type: string, description: The Release whose images its template has.}
                    unnamed: {type: integer, format: int32, description: How many more are omitted from the list.}
                    excused:
                      description: >-
                        Workloads, as namespace/name, that are unready for reasons other than the release. They do not count
                        against it.
                      type: array
                      maxItems: 1000
                      x-kubernetes-list-type: atomic
                      items: {type: string, maxLength: 330}
                    gates:
                      description: The last results of the wave's metric checks.
                      type: array
                      maxItems: 10
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [name]
                      items:
                        type: object
                        required: [name, answer, asked]
                        properties:
                          name: {type: string, description: The metric check's name.}
                          answer:
                            description: Whether the value is within bounds. Unknown if there is no usable result.
                            type: string
                            enum: ["Yes", "No", Unknown]
                          value: {type: string, maxLength: 64, description: The last value.}
                          wanted: {type: string, maxLength: 128, description: The required bounds.}
                          message: {type: string, maxLength: 1024, description: Why the result is unknown.}
                          failures: {type: integer, format: int32, description: Consecutive failures.}
                          asked: {type: string, format: date-time, description: When the query last ran.}
                    heldSince: {type: string, format: date-time, description: Since when the soak has been paused by a metric check or a lack of pods.}
                    held:
                      description: How long it was paused before.
                      type: string
                      maxLength: 40
              notices:
                description: Webhook notifications, recorded so that none is sent twice.
                type: array
                maxItems: 30
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [event, to]
                items:
                  type: object
                  required: [event, to, state, since]
                  properties:
                    event: {type: string, maxLength: 63, description: What happened.}
                    to: {type: string, maxLength: 63, description: The recipient's name in the Airlock.}
                    attempt: {type: integer, format: int32, description: The attempt that it is about.}
                    state:
                      description: >-
                        Waiting (for a retry), Sending, Sent, or Failed (given up, also if it is unknown whether it arrived).
                      type: string
                      enum: [Waiting, Sending, Sent, Failed]
                    since: {type: string, format: date-time, description: When it happened.}
                    tries: {type: integer, format: int32, description: Delivery attempts.}
                    tried: {type: string, format: date-time, description: The last delivery attempt.}
                    message: {type: string, maxLength: 1024, description: Why delivery failed.}
              conditions:
                $from: conditions
                default:
                - type: Ready
                  status: Unknown
                  reason: NotReconciled
                  lastTransitionTime: "1970-01-01T00:00:00Z"
                  message: >-
                    the operator has not reconciled it yet; if this persists, check that the operator runs
