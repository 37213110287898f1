# NodeAttestation as written by hand. hack/generate makes crds/rempart.dev_nodeattestations.yaml of it; fragments.yaml says
# what $from stands for.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: nodeattestations.rempart.dev
spec:
  group: rempart.dev
  scope: Cluster
  names:
    kind: NodeAttestation
    listKind: NodeAttestationList
    plural: nodeattestations
    singular: nodeattestation
    shortNames: [na]
    categories: [rempart]
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
    selectableFields:
    - jsonPath: .spec.nodeName
    additionalPrinterColumns:
    - {name: Node, type: string, jsonPath: .spec.nodeName, description: the node that it is for}
    - {name: Country, type: string, jsonPath: .status.country, description: 'where the node is hosted, as the authorities signed'}
    - {name: Expires, type: string, jsonPath: .status.validUntil, description: when it expires}
    - {name: Valid, type: string, jsonPath: '.status.conditions[?(@.type=="Valid")].status'}
    - {name: Reason, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Valid")].reason'}
    - {name: Site, type: string, priority: 1, jsonPath: .status.site}
    - {name: Host, type: string, priority: 1, jsonPath: .status.host}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    schema:
      openAPIV3Schema:
        description: >-
          A NodeAttestation is a statement, signed by authorities, of where a node is hosted and by whom. It is bound to the
          node's IDs, so it is not valid for another node.
        type: object
        required: [spec]
        properties:
          apiVersion: {$from: api_version}
          kind: {$from: kind}
          metadata: {type: object}
          spec:
            description: The node, and the signed statement about it.
            type: object
            required: [nodeName, envelope]
            properties:
              nodeName:
                description: The name of the attested node, as in the signed statement.
                type: string
                minLength: 1
                maxLength: 253
                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: cannot be changed; make another NodeAttestation for another node
              envelope:
                description: A DSSE envelope that contains an in-toto statement.
                type: object
                required: [payloadType, payload, signatures]
                properties:
                  payloadType:
                    description: The payload's media type.
                    type: string
                    enum: [application/vnd.in-toto+json]
                  payload:
                    description: The statement in base64, at most 24 KiB when decoded. See crds/nodeattestation.md#statement-format.
                    type: string
                    minLength: 4
                    maxLength: 32768
                    pattern: ^[A-Za-z0-9+/_-]+={0,2}$
                  signatures:
                    description: One signature for each signing key.
                    type: array
                    minItems: 1
                    maxItems: 16
                    x-kubernetes-list-type: atomic
                    items:
                      type: object
                      required: [sig]
                      properties:
                        keyid:
                          description: >-
                            The SHA-256 of the signing key's DER SubjectPublicKeyInfo, in hex. It is only a hint: verification
                            ignores it.
                          type: string
                          maxLength: 256
                        sig:
                          description: The signature in base64, at most 1,024 bytes when decoded.
                          type: string
                          minLength: 4
                          maxLength: 1368
                          pattern: ^[A-Za-z0-9+/_-]+={0,2}$
          status:
            description: >-
              Written only by the operator, which preserves conditions of other types. The fields copied from the statement are
              omitted until enough authorities have signed it for this node.
            type: object
            default: {observedGeneration: -1}
            properties:
              observedGeneration: {$from: observed_generation}
              country:
                description: The country that the node is hosted in, as an ISO 3166-1 alpha-2 code.
                type: string
              site:
                description: The site or data center.
                type: string
              host:
                description: The hosting company's legal name.
                type: string
              pue:
                description: The site's power usage effectiveness (PUE), as the authorities declare it.
                type: number
              renewablePercent:
                description: The site's share of renewable energy, as the authorities declare it.
                type: number
              reportingYear:
                description: The year that `pue` and `renewablePercent` describe.
                type: integer
                format: int32
              issuedAt:
                description: When the statement was issued.
                type: string
                format: date-time
              expiresAt:
                description: The statement's own expiry time.
                type: string
                format: date-time
              validUntil:
                description: >-
                  The effective expiry: the earliest of `expiresAt`, the region's `maxAge`, and the `validUntil` of the
                  authorities that the threshold needs.
                type: string
                format: date-time
              authorities:
                description: The authorities with a valid signature, as named in the region.
                type: array
                maxItems: 16
                x-kubernetes-list-type: set
                items: {type: string}
              conditions:
                $from: conditions
                default:
                - type: Ready
                  status: Unknown
                  reason: NotReconciled
                  lastTransitionTime: "1970-01-01T00:00:00Z"
                  message: >-
                    the operator has not reconciled it yet; if this persists, check that the operator runs
