"""For `hack/bench keys`: how long a replica with many wrapped keys takes from its start to its first decryption."""
import statistics
import time

from lib.cloud_kms import ScalewayKms
from lib.cluster import Cluster
from lib.key_service import KeyService
from lib.paths import extend_path
from lib.process import interrupt_on_sigterm
from lib.tenant_keys import AES, configure_keys, create_active_keys, create_tenant

KEYS, ROUNDS = 1000, 5


def main() -> None:
    extend_path()
    interrupt_on_sigterm()
    with Cluster("bench-restart", without=["scheduler"]) as cluster, ScalewayKms() as kms, KeyService(cluster.kubeconfig) as service:
        kms.latency = 0.05
        cluster.install_crds()
        create_tenant(cluster.api)
        configure_keys(cluster.api, quotas=[{"keys": KEYS, "versions": KEYS}])
        service.flags |= {"--root": kms.root_uri(kms.create_key()), "--replica": 0}
        service.start()
        create_active_keys(cluster.api, {f"key-{number}": AES for number in range(KEYS)})
        service.login(cluster.api)
        output, seconds, requests = service.use(f"key-{KEYS - 1}"), [], kms.requests
        for _ in range(ROUNDS):
            service.stop()
            started = time.monotonic()
            service.start()
            service.assert_valid(output)
            seconds.append(time.monotonic() - started)
        print(f"With {KEYS} wrapped keys and a root that answers in 50 ms, a replica serves after {statistics.median(seconds):.2f} s "
              f"({min(seconds):.2f} to {max(seconds):.2f}), and {(kms.requests - requests) / ROUNDS:.0f} calls to the root.")


if __name__ == "__main__":
    main()
