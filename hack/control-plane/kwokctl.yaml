# What hack/cluster gives to kwokctl; it fills in the @WORDS@. Arguments are patched here and not with kwokctl's
# --extra-args, which in 0.8.0 gives some of them to the wrong component.
apiVersion: config.kwok.x-k8s.io/v1alpha1
kind: KwokctlConfiguration
metadata: {name: @NAME@}
options:
  runtime: binary
  bindAddress: @BIND@
  securePort: true
  kubeAuthorization: true # Node and RBAC
  kubeAdmission: true
  kubeApiserverCertSANs: [10.96.0.1, kubernetes.default.svc, @ADDRESS@]
  disable: [@DISABLE@]
  # kwokctl would choose ports itself, in the NodePort range, and two kwokctl at once the same ones
  etcdPort: @PORT0@
  etcdPeerPort: @PORT1@
  kubeApiserverPort: @PORT2@
  kubeControllerManagerPort: @PORT3@
  kubeSchedulerPort: @PORT4@
  kwokControllerPort: @PORT5@
  etcdBinary: @BIN@/etcd
  kubeApiserverBinary: @KUBERNETES@/kube-apiserver
  kubeControllerManagerBinary: @KUBERNETES@/kube-controller-manager
  kubeSchedulerBinary: @KUBERNETES@/kube-scheduler
  kubectlBinary: @BIN@/kubectl
  kwokControllerBinary: @BIN@/kwok
componentsPatches:
- name: etcd
  extraArgs:
  - {key: unsafe-no-fsync, value: "true"} # the data lives as long as the cluster
- name: kube-apiserver
  extraArgs:
  - {key: advertise-address, value: @ADDRESS@}
  - {key: service-cluster-ip-range, value: 10.96.0.0/16}
  # The second as OpenShift has it: who sets blockOwnerDeletion needs the right to update the owner's finalizers.
  - {key: enable-admission-plugins, value: "NodeRestriction,OwnerReferencesPermissionEnforcement,PodNodeSelector"}
  - {key: kubelet-client-certificate, value: @PKI@/admin.crt}
  - {key: kubelet-client-key, value: @PKI@/admin.key}
  - {key: kubelet-preferred-address-types, value: "InternalIP,Hostname"} # a simulated node has the latter alone
  - {key: enable-aggregator-routing, value: "true"} # it calls a webhook's pod directly: no kube-proxy runs beside it
  # @OLD-ETCD@
  # @AUDIT@
  # @STATIC-POLICIES@
  # @ENCRYPTION@
  # @AUTHENTICATION@
# As kubeadm runs it: under its own name, and each controller with the service account of kube-system that is its own. As the
# cluster's admin it would be refused what a region leaves to these accounts, and no claim would ever be bound.
- name: kube-controller-manager
  extraArgs:
  - {key: kubeconfig, value: @CONTROLLERS@, override: true}
  # With leader election, it and the scheduler exit when the API server is unavailable for 10 s, and nothing restarts them.
  - {key: leader-elect, value: "false"}
  - {key: use-service-account-credentials, value: "true"}
  - {key: service-cluster-ip-range, value: 10.96.0.0/16}
  - {key: cluster-signing-cert-file, value: @PKI@/ca.crt}
  - {key: cluster-signing-key-file, value: @PKI@/ca.key}
  - {key: kube-api-qps, value: "500"} # its default of 20 is what a test would wait for
  - {key: kube-api-burst, value: "1000"}
  # @TYPE-CHECKS@
- name: kube-scheduler
  extraArgs:
  - {key: leader-elect, value: "false"}
  - {key: kube-api-qps, value: "500"}
  - {key: kube-api-burst, value: "1000"}
- name: kwok-controller
  extraArgs: # real nodes may join (hack/e2e): kwok keeps to those that say they are simulated
  - {key: manage-all-nodes, value: "false", override: true}
  - {key: manage-nodes-with-annotation-selector, value: kwok.x-k8s.io/node=fake}
---
# What `kubectl logs` of a simulated pod shows.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: ClusterLogs
metadata: {name: simulated}
spec:
  logs: [{logsFile: @LOG@}]
