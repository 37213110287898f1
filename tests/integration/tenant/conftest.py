"""The cluster that the tenants' tests share. Each case has namespaces of its own, and removes their workloads."""
from collections.abc import Iterator
from contextlib import ExitStack

import pytest
from tenant_site import Site

from lib.shared_control_planes import FOLDER_SCOPE


@pytest.fixture(scope=FOLDER_SCOPE)
def shared_site() -> Iterator[Site]:
    with ExitStack() as stack:
        yield Site(stack)


@pytest.fixture
def site(shared_site: Site) -> Iterator[Site]:
    yield shared_site
    shared_site.cluster.kubectl("delete", "tenantworkloads,deployments,statefulsets,cronjobs", "-A", "--wait=false",
                                "--field-selector=metadata.namespace!=rempart-system")
    shared_site.set_waves()
