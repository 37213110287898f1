# KeyDestruction as written by hand. hack/generate makes crds/rempart.dev_keydestructions.yaml of it; fragments.yaml says what
# $from stands for.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: keydestructions.rempart.dev
spec:
  group: rempart.dev
  scope: Cluster
  names:
    kind: KeyDestruction
    listKind: KeyDestructionList
    plural: keydestructions
    singular: keydestruction
    categories: [rempart]
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - {name: Region, type: string, jsonPath: .spec.region}
    - {name: Phase, type: string, jsonPath: .status.phase}
    - {name: Destroy After, type: string, jsonPath: .status.destroyAfter, description: when the waiting period ends}
    - {name: Requested By, type: string, priority: 1, jsonPath: .spec.requestedBy}
    - {name: Approved By, type: string, priority: 1, jsonPath: .spec.approvedBy}
    - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message'}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    schema:
      openAPIV3Schema:
        description: >-
          A KeyDestruction is a region admin's approval of a tenant's request to destroy a key. Deleting it before the waiting
          period ends cancels the destruction. Afterwards it holds the certificate of destruction.
        type: object
        required: [spec]
        x-kubernetes-validations:
        # One name for each request, so that a request has one approval at a time.
        - rule: self.metadata.name == self.spec.__namespace__ + '.' + self.spec.name + '.' + self.spec.request
          reason: FieldValueInvalid
          message: metadata.name must be NAMESPACE.NAME.REQUEST, with the values of the spec
        properties:
          apiVersion: {$from: api_version}
          kind: {$from: kind}
          metadata:
            type: object
            properties:
              name: {type: string, maxLength: 160}
          spec:
            description: The approved request, copied from the TenantKey's `spec.destroy`, and who approves it. Immutable.
            type: object
            required: [region, namespace, name, uid, keyUID, request, requestedBy, approvedBy]
            x-kubernetes-validations:
            - rule: self == oldSelf
              message: cannot be changed; delete this KeyDestruction and approve again
            - rule: self.requestedBy != self.approvedBy
              fieldPath: .approvedBy
              reason: FieldValueInvalid
              message: must differ from requestedBy, because destroying a key needs two people
            properties:
              region:
                description: The SovereignRegion whose HSM stores the key.
                type: string
                minLength: 1
                maxLength: 63
                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
              namespace:
                description: The TenantKey's namespace.
                type: string
                minLength: 1
                maxLength: 63
                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
              name:
                description: The TenantKey's name.
                type: string
                minLength: 1
                maxLength: 63
                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
              uid: {type: string, minLength: 1, maxLength: 128, description: "The TenantKey's `metadata.uid`."}
              keyUID: {type: string, minLength: 1, maxLength: 128, description: "The TenantKey's `status.keyUID`, which names the key in the HSM."}
              request:
                description: >-
                  The ID of the tenant's request: 8 to 32 lower-case letters and digits.
                type: string
                maxLength: 32
                pattern: '^[a-z0-9]{8,32}$'
              requestedBy: {type: string, minLength: 1, maxLength: 512, description: The user who requested the destruction.}
              approvedBy: {type: string, minLength: 1, maxLength: 512, description: The user who creates this object. Must differ from `requestedBy`.}
          status:
            description: Written only by the region's key service, which preserves conditions of other types.
            type: object
            default: {observedGeneration: -1}
            properties:
              observedGeneration: {$from: observed_generation}
              phase:
                description: >-
                  `Scheduled` (the waiting period runs), `Destroying`, `Destroyed`, `Cancelled`, or `Suspended` (nothing is
                  destroyed until an admin approves again). The last three are final.
                type: string
                maxLength: 64
              replica: {type: integer, format: int32, description: The replica of the key service that counts the waiting period.}
              approvedAt: {type: string, format: date-time, description: When the key service accepted the approval.}
              destroyAfter: {type: string, format: date-time, description: The earliest time of destruction. Downtime of the key service postpones it.}
              destroyedAt: {type: string, format: date-time, description: When the HSM no longer listed any version of the key.}
              versions:
                description: The numbers of the key versions to destroy.
                type: array
                maxItems: 1000
                x-kubernetes-list-type: atomic
                items: {type: integer, format: int64}
              certificate:
                description: The certificate of destruction, a DSSE envelope in JSON.
                type: string
                maxLength: 1048576
              conditions:
                $from: conditions
                default:
                - type: Ready
                  status: Unknown
                  reason: NotReconciled
                  lastTransitionTime: "1970-01-01T00:00:00Z"
                  message: >-
                    no key service has accepted it yet; if this persists, check spec.region, and that this region's key service is ready
