# PerimeterParameters as written by hand; see sovereignregion.yaml beside it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: perimeterparameters.rempart.dev
spec:
  group: rempart.dev
  scope: Cluster
  names:
    kind: PerimeterParameters
    listKind: PerimeterParametersList
    plural: perimeterparameters
    singular: perimeterparameters
    categories: [rempart]
  versions:
  - name: v1alpha1
    served: true
    storage: true
    additionalPrinterColumns:
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    schema:
      openAPIV3Schema:
        description: >-
          PerimeterParameters are the parameters of a region's admission policies. The operator writes them from the region
          and its nodes, and reverts any drift.
        type: object
        required: [spec]
        properties:
          apiVersion: {$from: api_version}
          kind: {$from: kind}
          metadata: {type: object}
          spec:
            description: Sets, stored as maps from member to true for constant-time lookups.
            type: object
            required: [nodes, registries, released]
            properties:
              # Atomic: an owner for each of thousands of keys would double the object.
              nodes:
                description: Names of the region's qualified nodes.
                type: object
                maxProperties: 20000
                x-kubernetes-map-type: atomic
                additionalProperties: {type: boolean}
              # Not required: what an operator of before it wrote has none.
              namespaces:
                description: Names of the region's namespaces.
                type: object
                maxProperties: 20000
                x-kubernetes-map-type: atomic
                additionalProperties: {type: boolean}
              registries:
                description: Registries that images may come from.
                type: object
                maxProperties: 100
                x-kubernetes-map-type: atomic
                additionalProperties: {type: boolean}
              released:
                description: Digests of the images that are released to the region.
                type: object
                maxProperties: 10000
                x-kubernetes-map-type: atomic
                additionalProperties: {type: boolean}
              restricted:
                description: Digests that may not run everywhere, each with its started waves and its releases.
                type: object
                maxProperties: 20000
                x-kubernetes-map-type: atomic
                additionalProperties: {type: array, x-kubernetes-list-type: atomic, items: {type: string}}
              waves:
                description: Namespaces, each with its wave of each airlock.
                type: object
                maxProperties: 20000
                x-kubernetes-map-type: atomic
                additionalProperties: {type: array, x-kubernetes-list-type: atomic, items: {type: string}}
              channels:
                description: Channels, each with the repositories whose images the operator writes into workloads.
                type: object
                maxProperties: 20000
                x-kubernetes-map-type: atomic
                additionalProperties: {type: array, x-kubernetes-list-type: atomic, items: {type: string}}
              running:
                description: Namespaces, each with the restricted releases whose pods controllers may replace there.
                type: object
                maxProperties: 20000
                x-kubernetes-map-type: atomic
                additionalProperties: {type: array, x-kubernetes-list-type: atomic, items: {type: string}}
