# Values of the Rempart chart; docs/chart.md has them in a table. values.schema.json refuses what is not here.

image:
  # Where the operator's image is; the Dockerfile builds it. The default names no registry that exists.
  registry: registry.example
  repository: rempart/rempart-operator
  # Default: the chart's appVersion.
  tag: ""
  # sha256:…; takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets: [{name: my-registry}]
  pullSecrets: []

# One works, the others wait for its lease.
replicas: 2

operator:
  # Reconciles at the same time.
  workers: 8
  # debug, info, warn or error
  logLevel: info
  # json or console
  logFormat: json
  # More environment variables, REMPART_… or others: [{name: …, value: …}]
  env: []
  # A pull Secret (dockerconfigjson or dockercfg) with logins for the registries of airlocks (docs/airlock-services.md).
  registryLoginSecretName: ""
  # A Secret with bearer tokens for the services that airlocks name: each under its host's name, and sent to that host alone.
  serviceTokensSecretName: ""

# A SovereignRegion that comes with the release; none by default. `helm uninstall` leaves it in place.
#   region:
#     name: france
#     spec:
#       country: FR
#       hosting:
#         locations:
#         - {region: fr-par, zones: [fr-par-1, fr-par-2, fr-par-3], country: FR}
region: {}

# HostingProfiles of the systems that are known (the chart's folder profiles), for regions to name in
# spec.hosting.profile.
profiles:
  install: true

rbac:
  # Whether who may view, edit or administer a namespace may do so with its TenantWorkloads too.
  aggregate: true

serviceAccount:
  create: true
  # Default: the release's full name.
  name: ""
  annotations: {}

# Tenants' keys: made in an HSM, used by pods of the region alone (docs/keys.md).
keys:
  enabled: false
  # The SovereignRegion; the service runs on its nodes.
  region: ""
  hsm:
    # The vendor's PKCS#11 module, in an image of yours that has it. Default: SoftHSM, which keeps keys in files.
    module: ""
    token: rempart
    # A Secret whose member "pin" has the token's PIN. Default: made once. To be given where helm cannot look into the
    # cluster, as with Argo CD and `helm template`.
    pinSecretName: ""
    # What the module reads: [{name: …, value: …}]
    env: []
  tls:
    # A Secret with tls.crt, tls.key and ca.crt. Default: made once. To be given in the same cases.
    secretName: ""
  # The ledger, and SoftHSM's keys. How to enlarge it later: docs/chart.md.
  storage:
    className: ""
    size: 10Gi
  resources:
    requests:
      cpu: 100m
      memory: 64Mi
    limits:
      memory: 512Mi

# Holds the operator to what it has to reach: DNS, the API server, and the services that airlocks name.
networkPolicy:
  enabled: false
  # Ranges of the API server's addresses, and its port: `kubectl get endpointslices -l kubernetes.io/service-name=kubernetes`.
  apiServer:
    cidrs: []
    port: 6443
  # Registries of airlocks, the Prometheus of their gates, and who is notified, as rules of a NetworkPolicy:
  # [{to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}], ports: [{port: 9090}]}]
  services: []

metrics:
  port: 8080
  service:
    enabled: true
    annotations: {}
  # For clusters with the Prometheus operator.
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}

health:
  port: 8081

# The memory that is needed grows with the pods that are held to a region.
resources:
  requests:
    cpu: 100m
    memory: 64Mi
  limits:
    memory: 512Mi

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

priorityClassName: ""
nodeSelector:
  kubernetes.io/os: linux
tolerations: []
affinity: {}
# Default: evenly over nodes and zones, as far as that goes.
topologySpreadConstraints: []
podAnnotations: {}
podLabels: {}

nameOverride: ""
fullnameOverride: ""
