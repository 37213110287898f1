"""A real node: containerd, a kubelet, kube-proxy and NetworkPolicy enforcement, in namespaces of their own."""
import json
import os
import shutil
import signal
import uuid
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from framework import cgroups
from framework.registries import Registries
from framework.sandbox import HERE, UNSHARE
from lib.api import Object
from lib.cluster import Cluster
from lib.net import create_certificate
from lib.paths import shell_path, temp_dir
from lib.process import Process, Result, run

CONTROL_PLANE = "10.77.0.1"  # see boot-sandbox
POD_TIMEOUT = 300.0  # to pull and start, on a busy machine
PROGRAMS = ("containerd", "kubelet", "kube-proxy", "kube-network-policies")


def _only_child(process: Process) -> int:
    return int(run("pgrep", "-P", process.pid).stdout)


class Node:
    """`disk` has the node's /run, /var/lib and /var/log, and its changes to /etc. `number` is 1 to 9."""

    def __init__(self, cluster: Cluster, registries: Registries, number: int, zone: str, provider: str) -> None:
        self.name, self.zone, self.region = f"{zone}-a", zone, zone.rpartition("-")[0]
        self.address, self.disk = f"10.77.0.1{number}", temp_dir("node")
        self._cluster, self._number, self._pod_cidr = cluster, number, f"10.245.{number}.0/24"
        self._cgroup = f"{os.environ['E2E_CGROUP']}/{self.name}"
        self._api_port = urlsplit(cluster.api.server).port
        self._init = 0
        self._programs: dict[str, Process] = {}
        for folder in ("etc/kubernetes/manifests", "etc-work", "var/lib", "var/log"):
            (self.disk / folder).mkdir(parents=True)
        self._configure_system(registries)
        self._configure_kubernetes(f"{provider}/{zone}/{uuid.uuid4()}")

    def write(self, path: str, content: str | Object) -> None:
        """Writes a file on the node. An object is written as JSON."""
        file = (Path(f"/proc/{self._init}/root") if self._init else self.disk) / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(content if isinstance(content, str) else json.dumps(content))

    def _configure_system(self, registries: Registries) -> None:
        self.write("/etc/hosts", Path("/etc/hosts").read_text())
        self.write("/etc/resolv.conf", "nameserver 10.96.0.10\n")
        self.write("/etc/machine-id", uuid.uuid4().hex)
        self.write("/etc/ssl/certs/ca-certificates.crt", registries.ca)
        self.write("/var/lib/cni-config/10-ptp.conflist", {"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": {
            "type": "host-local", "ranges": [[{"subnet": self._pod_cidr}]], "routes": [{"dst": "0.0.0.0/0"}]}}]})
        self.write("/etc/containerd/config.toml", f"""
            version = 2
            [plugins."io.containerd.internal.v1.opt"]
              path = "/var/lib/containerd-opt"
            [plugins."io.containerd.grpc.v1.cri"]
              sandbox_image = "{registries.pause_image}"
              restrict_oom_score_adj = true
              disable_apparmor = true  # it would load a profile into the machine's kernel
            [plugins."io.containerd.grpc.v1.cri".cni]
              bin_dir = "/usr/lib/cni"
              conf_dir = "/var/lib/cni-config"
            """)

    def _configure_kubernetes(self, provider_id: str) -> None:
        folder, pki = self.disk / "etc/kubernetes", self._cluster.pki
        self.write("/etc/kubernetes/ca.crt", self._cluster.api.ca)
        os.setxattr(folder, "trusted.overlay.opaque", b"y")  # hides the machine's own static pods, if it has any
        for name, subject in (("kubelet", f"/O=system:nodes/CN=system:node:{self.name}"), ("kube-proxy", "/CN=system:kube-proxy")):
            create_certificate(folder / f"{name}.crt", folder / f"{name}.key", subject, f"IP:{self.address}", (pki / "ca.crt", pki / "ca.key"))
            self.write(f"/etc/kubernetes/{name}.conf", {
                "apiVersion": "v1", "kind": "Config", "current-context": "node",
                "contexts": [{"name": "node", "context": {"cluster": "node", "user": "node"}}],
                "clusters": [{"name": "node", "cluster": {"server": f"https://{CONTROL_PLANE}:{self._api_port}", "certificate-authority": "ca.crt"}}],
                "users": [{"name": "node", "user": {"client-certificate": f"{name}.crt", "client-key": f"{name}.key"}}]})
        self.write("/etc/kubernetes/kubelet.yaml", {
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "providerID": provider_id,
            "failCgroupV1": False, "failSwapOn": False, "cgroupDriver": "cgroupfs", "cgroupRoot": f"/{self._cgroup}", "oomScoreAdj": 0,
            "authentication": {"x509": {"clientCAFile": "ca.crt"}}, "tlsCertFile": "kubelet.crt", "tlsPrivateKeyFile": "kubelet.key",
            "clusterDNS": ["10.96.0.10"], "clusterDomain": "cluster.local", "makeIPTablesUtilChains": False,
            "staticPodPath": "/etc/kubernetes/manifests", "volumePluginDir": "/var/lib/kubelet/volume-plugins",
            # Other programs on the machine must not evict pods or images.
            "evictionHard": {"memory.available": "0%"}, "imageGCHighThresholdPercent": 100})
        self.write("/etc/kubernetes/kube-proxy.yaml", {
            "apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration", "mode": "nftables", "oomScoreAdj": 0,
            "clusterCIDR": "10.245.0.0/16", "clientConnection": {"kubeconfig": "/etc/kubernetes/kube-proxy.conf"},
            "conntrack": {"maxPerCore": 0, "tcpEstablishedTimeout": "0s", "tcpCloseWaitTimeout": "0s"}})  # 0 leaves the sysctls alone

    def _enter(self) -> list[object]:
        assert self._init, f"{self.name} is powered off"
        return ["nsenter", "--target", self._init, "--net", "--mount", "--uts", "--ipc", "--pid",
                "env", "-i", "TMPDIR=/run", f"PATH={shell_path('node_tools_dir')}/bin:/usr/sbin:/usr/bin:/sbin:/bin"]

    def run(self, *command: object, **options: Any) -> Result:
        """Runs a command on the node. The options are those of process.run."""
        __tracebackhide__ = True
        return run(*self._enter(), *command, **options)

    def ctr(self, *arguments: object) -> str:
        return self.run("ctr", "--namespace", "k8s.io", *arguments).stdout

    def containers(self, namespace: str) -> set[str]:
        """Returns the IDs of a namespace's containers that containerd is running."""
        selector = f'labels."io.kubernetes.pod.namespace"=={namespace},labels."io.cri-containerd.kind"==container'
        running = {line.split()[0] for line in self.ctr("tasks", "ls").splitlines() if "RUNNING" in line}
        return running & set(self.ctr("containers", "ls", "-q", selector).split())

    def kill_container(self, pod: Object) -> None:
        """Sends SIGKILL to the first container of a pod."""
        self.ctr("tasks", "kill", "--signal", "KILL", pod["status"]["containerStatuses"][0]["containerID"].removeprefix("containerd://"))

    def start(self, program: str) -> None:
        """Starts one of PROGRAMS."""
        command = {
            "containerd": [program],
            "kubelet": [program, "--config=/etc/kubernetes/kubelet.yaml", "--kubeconfig=/etc/kubernetes/kubelet.conf", f"--node-ip={self.address}",
                        f"--node-labels=topology.kubernetes.io/region={self.region},topology.kubernetes.io/zone={self.zone}"],
            "kube-proxy": [program, "--config=/etc/kubernetes/kube-proxy.yaml"],
            "kube-network-policies": [f"KUBERNETES_SERVICE_HOST={CONTROL_PLANE}", f"KUBERNETES_SERVICE_PORT={self._api_port}",
                                      program, "--netfilter-bug-1766-fix=false"],
        }[program]
        process = self._programs[program] = Process(f"{self.name}-{program}", *self._enter(), *command)
        if program == "containerd":
            process.wait_for_log("containerd successfully booted")

    def stop(self, program: str) -> None:
        process = self._programs.pop(program)
        os.kill(_only_child(process), signal.SIGTERM)  # nsenter forwards no signal
        process.wait()

    def _connect(self) -> None:
        # The MAC address is fixed, so that ARP caches stay valid after a power cut.
        run("ip", "-batch", "-", stdin=f"""
            link add port{self._number} type veth peer name eth0 address 02:00:00:00:01:0{self._number} netns {self._init}
            link set port{self._number} master switch up
            route replace {self._pod_cidr} via {self.address}""")
        self.run("ip", "-batch", "-", stdin="\n".join([
            "link set eth0 up", f"address add {self.address}/24 dev eth0",
            "route add 10.96.0.0/16 dev eth0",  # without a route, the node's own packets never reach kube-proxy's rules
            *(f"route add 10.245.{other}.0/24 via 10.77.0.1{other}" for other in range(1, 10) if other != self._number)]))

    def power_on(self) -> None:
        """Starts the node, and those of its programs that are stopped. Does not wait until it is Ready."""
        if not self._init:
            cgroups.create(self._cgroup)
            # kube-network-policies takes no kubeconfig.
            self.write("/run/secrets/kubernetes.io/serviceaccount/ca.crt", self._cluster.api.ca)
            self.write("/run/secrets/kubernetes.io/serviceaccount/token", self._cluster.api.token("network", "kube-system", expirationSeconds=86400))
            self._machine = Process(self.name, *UNSHARE, "--mount-proc", HERE / "boot-node", self.name, self.disk)
            self._machine.wait_until("the boot", (self.disk / "run/booted").exists)
            self._init = _only_child(self._machine)
            self._connect()
        for program in PROGRAMS:
            if program not in self._programs:
                self.start(program)

    def power_off(self) -> None:
        """Kills every process at once. The disk stays, except /run."""
        if not self._init:
            return
        run("ip", "link", "delete", f"port{self._number}")  # first, so that no peer sees a connection close
        os.kill(self._init, signal.SIGKILL)
        for process in (*self._programs.values(), self._machine):
            process.wait()
        self._init, self._programs = 0, {}
        cgroups.remove(self._cgroup)  # the kubelet would wait seconds for each dead container's
        shutil.rmtree(self.disk / "run")
