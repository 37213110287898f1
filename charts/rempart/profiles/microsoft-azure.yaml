apiVersion: rempart.dev/v1alpha1
kind: HostingProfile
metadata:
  name: microsoft-azure
spec:
  system: Microsoft Azure
  provider: Microsoft
  state: Live
  note: The provider is subject to United States law. This profile says only where nodes are.
  locations:
  - region: francecentral
    zones: ["0", francecentral-1, francecentral-2, francecentral-3]
    country: FR
    providerIDPattern: ^azure://
    source: "the provider's list of regions: France Central is Paris, with three zones; a node without a zone has 0"
