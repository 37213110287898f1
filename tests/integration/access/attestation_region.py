"""A region whose attestations need the signature of each of its authorities."""
from collections.abc import Sequence
from pathlib import Path

import yaml

from lib.api import VERSION
from lib.cluster import Cluster


def install_with_authorities(cluster: Cluster, keys: Path, names: Sequence[str]) -> None:
    """Installs the chart and the region france. Each authority's private key is `keys / name`."""
    cluster.install_chart()
    authorities = [yaml.safe_load(cluster.rempart("keygen", "--name", name, "--out", keys / name).stdout)["authorities"][0] for name in names]
    hosting = {"locations": [{"region": "fr-par", "zones": ["fr-par-1", "fr-par-2"], "country": "FR"}],
               "attestation": {"required": False, "threshold": len(names), "authorities": authorities}}
    cluster.api.create({"apiVersion": VERSION, "kind": "SovereignRegion", "metadata": {"name": "france"},
                        "spec": {"country": "FR", "hosting": hosting}})
