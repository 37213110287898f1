apiVersion: rempart.dev/v1alpha1
kind: HostingProfile
metadata:
  name: amazon-web-services
spec:
  system: Amazon Web Services
  provider: Amazon
  state: Live
  note: The provider is subject to United States law. This profile says only where nodes are.
  locations:
  - region: eu-west-3
    zones: [eu-west-3a, eu-west-3b, eu-west-3c]
    country: FR
    providerIDPattern: ^aws:///eu-west-3[abc]/
    source: "the provider's list of regions: eu-west-3 is Paris, with three zones"
