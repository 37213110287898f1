"""Objects and chart values that several installation tests need."""
import re
from pathlib import Path

from lib.api import Api, Object
from lib.paths import ROOT

FRANCE = {"country": "FR", "enforcement": "Audit",
          "hosting": {"locations": [{"region": "fr-par", "zones": ["fr-par-1", "fr-par-2", "fr-par-3"], "country": "FR"}]}}


def taint_unless_injected(api: Api) -> None:
    """Does what the quick start says for API servers that cannot add the region's node selector."""
    if not api.mutates():
        api.patch("SovereignRegion", "france", {"spec": {"hosting": {"taintOutsideNodes": True}}})


def key_volume(**spec: object) -> Object:
    """Returns a PersistentVolume for the key service. The simulated cluster has no provisioner."""
    return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "keys"},
            "spec": {"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "csi": {"driver": "csi.example", "volumeHandle": "keys"},
                     **spec}}


def write_scaleway_nodes(folder: Path) -> Path:
    """Writes the default nodes, those in Paris with provider IDs that `init` knows."""
    nodes, file = (ROOT / "hack/control-plane/nodes.yaml").read_text(), folder / "nodes.yaml"
    file.write_text(re.sub(r"kwok://(fr-par-\d)-a", r"scaleway://instance/\1/7d1c3b0e-5a56-4c1f-9d0a-000000000000", nodes))
    return file
