# WrappedKey as written by hand. hack/generate makes crds/rempart.dev_wrappedkeys.yaml of it; fragments.yaml says what
# $from stands for.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: wrappedkeys.rempart.dev
spec:
  group: rempart.dev
  scope: Cluster
  names:
    kind: WrappedKey
    listKind: WrappedKeyList
    plural: wrappedkeys
    singular: wrappedkey
    categories: [rempart]
  versions:
  - name: v1alpha1
    served: true
    storage: true
    additionalPrinterColumns:
    - {name: Label, type: string, jsonPath: .spec.label}
    - {name: Root, type: string, priority: 1, jsonPath: .spec.root}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    schema:
      openAPIV3Schema:
        description: A WrappedKey is one encrypted key version. The key service writes it. Deleting it destroys the key.
        type: object
        required: [spec]
        properties:
          apiVersion: {$from: api_version}
          kind: {$from: kind}
          metadata: {type: object}
          spec:
            description: The key, and what decrypts it. Immutable.
            type: object
            required: [region, root, label, algorithm, wrappingKey, ciphertext]
            x-kubernetes-validations:
            - rule: self == oldSelf
              reason: FieldValueForbidden
              message: spec is immutable
            properties:
              region: {type: string, maxLength: 253, description: The SovereignRegion whose key service uses it.}
              root: {type: string, maxLength: 1024, description: The URI of the root key.}
              label: {type: string, maxLength: 512, description: 'What the key is, as its label in an HSM would say.'}
              algorithm: {type: string, enum: [AES, HMAC, ECDSA, RSA], description: The kind of key.}
              wrappingKey: {type: string, maxLength: 8192, description: 'An AES-256 key, encrypted by the root key.'}
              ciphertext: {type: string, maxLength: 8192, description: 'The key in base64, encrypted by the wrapping key and bound to label and algorithm.'}
