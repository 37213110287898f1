# The trap: AWS London is eu-west-2 too, and Outscale's cloud controller writes aws:///eu-west-2a/i-… as provider id. Labels
# of place and provider id are the same for both; hence the label that Outscale's nodes have besides.
apiVersion: rempart.dev/v1alpha1
kind: HostingProfile
metadata:
  name: outscale
spec:
  system: 3DS Outscale
  provider: Outscale (Dassault Systèmes)
  state: Live
  locations:
  - region: eu-west-2
    zones: [eu-west-2a, eu-west-2b, eu-west-2c]
    country: FR
    providerIDPattern: ^aws:///eu-west-2[abc]/i-
    source: the provider's own names of its region and subregions, and the code of its cloud controller
  - region: cloudgouv-eu-west-1
    zones: [cloudgouv-eu-west-1a]
    country: FR
    providerIDPattern: ^aws:///cloudgouv-eu-west-1a/i-
    source: the provider's own names of its region and subregion, and the code of its cloud controller
  - region: cloudgouv-eu-west-1
    zones: [cloudgouv-eu-west-1b, cloudgouv-eu-west-1c]
    country: FR
    providerIDPattern: ^aws:///cloudgouv-eu-west-1[bc]/i-
    confirmed: false
    source: third parties
  refuse:
  - region: us-east-2
    why: it is in the United States, with Outscale as with AWS
  - region: us-west-1
    why: it is in the United States, with Outscale as with AWS
  - region: ap-northeast-1
    why: it is in Japan, with Outscale as with AWS
  requiredNodeLabels:
  - key: topology.outscale.com/net
