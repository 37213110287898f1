apiVersion: rempart.dev/v1alpha1
kind: HostingProfile
metadata:
  name: google-cloud
spec:
  system: Google Cloud
  provider: Google
  state: Live
  note: The provider is subject to United States law. This profile says only where nodes are.
  locations:
  - region: europe-west9
    zones: [europe-west9-a, europe-west9-b, europe-west9-c]
    country: FR
    providerIDPattern: ^gce://
    source: "the provider's list of regions and zones: europe-west9 is Paris"
