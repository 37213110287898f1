# Values of the Rempart chart; docs/chart.md has the reference. values.schema.json rejects unknown values.

image:
  # The registry that you pushed the image to; the Dockerfile builds it. The default does not exist.
  registry: registry.example
  repository: rempart/rempart-operator
  # Default: the chart's appVersion.
  tag: ""
  # sha256:…; takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets: [{name: my-registry}]
  pullSecrets: []

# Operator pods. One is the leader; the others stand by for high availability.
replicas: 2

operator:
  # Concurrent reconciles.
  workers: 8
  # debug, info, warn or error
  logLevel: info
  # json or console
  logFormat: json
  # Extra environment variables: [{name: …, value: …}]
  env: []
  # A pull Secret (dockerconfigjson or dockercfg) with logins for the registries of airlocks (docs/airlock-services.md).
  registryLoginSecretName: ""
  # A Secret with bearer tokens for the services that airlocks call. Each key is a host name; its token is sent only to that host.
  serviceTokensSecretName: ""

# A SovereignRegion to install with the release. `helm uninstall` keeps it.
#   region:
#     name: france
#     spec:
#       country: FR
#       hosting:
#         locations:
#         - {region: fr-par, zones: [fr-par-1, fr-par-2, fr-par-3], country: FR}
region: {}

# Airlocks to install with the release, as [{name: vendor, spec: {…}}] (docs/airlock.md). Helm never deletes them.
airlocks: []

# The HostingProfiles of known providers (profiles/), for a region's spec.hosting.profile.
profiles:
  install: true

crds:
  # Helm never upgrades CRDs. This pre-upgrade hook does, and never drops a field.
  upgradeJob:
    enabled: false

# On OpenShift, pods set no user or group, and NetworkPolicies allow its DNS. auto detects it; set true or false for `helm template`.
openshift: auto

rbac:
  # Adds TenantWorkloads to the built-in view, edit and admin ClusterRoles.
  aggregate: true

serviceAccount:
  create: true
  # Default: the release's full name.
  name: ""
  annotations: {}

# The key service: tenants' encryption keys stay in an HSM, and only the region's pods can use them (docs/keys.md).
keys:
  enabled: false
  # The SovereignRegion; the service runs on its nodes.
  region: ""
  # More than 1 needs a network HSM (hsm.module), or a root key (root).
  replicas: 1
  # Parallel or OrderedReady; Kubernetes cannot change it later. Default: Parallel, but an existing StatefulSet keeps its own.
  # With Argo CD and `helm template`, set Parallel before the first install.
  podManagementPolicy: ""
  # The cluster's DNS domain, for the service's full name in its certificate.
  clusterDomain: cluster.local
  hsm:
    # The vendor's PKCS#11 module, in an image of yours that has it. Default: SoftHSM, which keeps keys in files.
    module: ""
    token: rempart
    # A Secret whose key "pin" has the token's PIN. Default for SoftHSM: generated once. Required with a vendor's module,
    # and where helm cannot read the cluster, as with Argo CD and `helm template`.
    pinSecretName: ""
    # Secrets with earlier PINs of SoftHSM: to change its PIN, and to open earlier tokens and backups (docs/key-stores.md).
    formerPinSecretNames: []
    # Earlier HSMs, which still serve their keys: [{module: /opt/hsm/libold.so, token: rempart, pinSecretName: old-pin}]
    former: []
    # Raise it to have a PIN that the HSM refused tried once more.
    pinRetry: 0
    # The most PKCS#11 sessions that each replica opens, at least 2. 0: as the token allows, up to 33.
    sessions: 0
    # Environment variables for the module: [{name: …, value: …}]
    env: []
  # Instead of an HSM: keys are Kubernetes objects, wrapped by a root key in OVHcloud KMS, Scaleway Key Manager or an HSM (docs/wrapped-keys.md).
  root:
    uri: ""
    # A Secret with the root key's credentials.
    secretName: ""
    # How long keys keep working while the root key is unavailable. Default: 24h.
    grace: ""
  # Earlier root keys: [{uri: …, secretName: …}]
  formerRoots: []
  tls:
    # A Secret with tls.crt, tls.key and ca.crt. Default: generated once. Where helm cannot read the cluster, set this or issuerRef.
    secretName: ""
    # Has cert-manager issue the certificate: {name: my-ca, kind: ClusterIssuer}
    issuerRef: {}
  # The ledger is the audit log of key uses (docs/ledger.md).
  ledger:
    # Whether closed segments are compressed: auto, on or off. auto leaves a ledger from an older version uncompressed.
    compress: auto
    # NUMBER:HASH values from the service's error message, to start a new ledger when the old one is rejected.
    startNewAfter: []
    # An S3-compatible bucket for closed segments (docs/ledger-archive.md).
    archive:
      # https://HOST/BUCKET/PREFIX
      url: ""
      region: ""
      # A Secret with access-key-id and secret-access-key.
      credentialsSecretName: ""
      # A Secret with ca.crt, if no public CA signed the server's certificate.
      caSecretName: ""
      allowPlainHTTP: false
      # How long an archived segment also stays on the volume.
      keep: 24h
  # The ledger, and SoftHSM's keys. How to enlarge it later: docs/chart.md.
  storage:
    className: ""
    size: 10Gi
  # For each container in the pod that sets none.
  resources:
    requests:
      cpu: 100m
      memory: 64Mi
    limits:
      memory: 512Mi
  # For the HSM's module, its configuration and its client daemon. The mounts are those of the service's own container.
  extraVolumes: []
  extraVolumeMounts: []
  extraInitContainers: []
  extraContainers: []
  priorityClassName: ""
  tolerations: []
  affinity: {}
  podAnnotations: {}
  # Allows ingress to the service's ports, and egress to DNS, the API server (networkPolicy.apiServer) and `egress`.
  networkPolicy:
    enabled: false
    # The HSM and the bucket: [{to: [{ipBlock: {cidr: 192.0.2.7/32}}], ports: [{port: 1792}]}]
    egress: []

# rempart-airlock: receives suppliers' releases into a quarantine, evaluates them, and promotes approved ones (docs/airlock-reception.md).
airlock:
  enabled: false
  # The only component that connects to suppliers.
  receiver:
    # false in an air gap, where releases arrive in archives.
    enabled: true
    # A pull Secret with logins to pull from suppliers and to push to the quarantine.
    registryLoginSecretName: ""
    # Such as HTTPS_PROXY and NO_PROXY: [{name: …, value: …}]
    env: []
    # If set, a NetworkPolicy allows only these rules, DNS and networkPolicy.apiServer.
    egress: []
    # The chart's nodeSelector if empty.
    nodeSelector: {}
    resources:
      requests: {cpu: 50m, memory: 32Mi}
      limits: {memory: 256Mi}
  evaluator:
    # A pull Secret with logins to pull from the quarantine and to push to the region's registry.
    registryLoginSecretName: ""
    env: []
    egress: []
    nodeSelector: {}
    # Parsing an SBOM takes several times its size.
    resources:
      requests: {cpu: 50m, memory: 64Mi}
      limits: {memory: 1Gi}
  # A CronJob that scans waiting and running releases offline (docs/airlock-scanning.md).
  scanner:
    enabled: false
    # trivy or grype.
    tool: trivy
    # Your copy of the tool's image. Required.
    image: ""
    # The tool's path in that image; trivy or /grype if empty.
    program: ""
    # The volume that has the tool's database, such as {persistentVolumeClaim: {claimName: trivy-db}}. Required.
    database: {}
    # A Secret whose key.pem is the private key of one of vulnerabilities.signers. Required.
    keySecretName: ""
    # A pull Secret with a login to pull from and push to the quarantine.
    registryLoginSecretName: ""
    schedule: "*/10 * * * *"
    # An image is scanned again after this time, or when the database is newer.
    rescanAfter: 24h
    env: []
    egress: []
    nodeSelector: {}
    resources:
      requests: {cpu: 100m, memory: 256Mi}
      limits: {memory: 2Gi}

# Restricts the operator's egress to DNS, the API server and `services`.
networkPolicy:
  enabled: false
  # The API server's CIDRs and port, from `kubectl get endpointslices -l kubernetes.io/service-name=kubernetes`.
  apiServer:
    cidrs: []
    port: 6443
  # Egress rules for the airlocks' registries, Prometheus and notification webhooks:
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
  # Alerts (docs/monitoring.md). They select the series that the ServiceMonitors scrape.
  prometheusRule:
    enabled: false
    # Labels of the PrometheusRule, for Prometheus' ruleSelector.
    labels: {}
    # Labels of every alert, for Alertmanager's routes.
    alertLabels: {}
    # Names of alerts to leave out.
    disabled: []
    # The URL of your copy of the docs folder. Without it, runbook_url is a path in the repository.
    runbookBaseUrl: ""
    # How long a new key version may wait for its backup before RempartKeysNotBackedUp. For a nightly job: 25.
    keyBackupGraceHours: 0
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboard:
    enabled: false
    # Without any: grafana_dashboard: "1".
    labels: {}
    annotations: {}
  # Scrape the KMS plugin's static pods, and alert on them. See docs/monitoring.md first.
  kms:
    enabled: false
    # If you scrape the plugin yourself: the label `job` of its series.
    job: ""

health:
  port: 8081

# Of the operator. Its memory grows with the pods and workloads in regions: see docs/sizing.md.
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
# Rempart's pods move to a region's nodes, unless you choose nodes here or in affinity.nodeAffinity (docs/chart.md).
nodeSelector:
  kubernetes.io/os: linux
tolerations: []
affinity: {}
# Default: spread over nodes and zones where possible.
topologySpreadConstraints: []
podAnnotations: {}
podLabels: {}

nameOverride: ""
fullnameOverride: ""
