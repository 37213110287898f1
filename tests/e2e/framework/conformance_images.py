"""Stand-ins for the images of Kubernetes' e2e tests, made of agnhost and Debian's programs."""
import json
import re
import shutil
from pathlib import Path

from framework.registries import Registries
from lib.paths import ROOT, shell_path, temp_dir
from lib.process import run

PROGRAMS = ("busybox", "bash", "curl", "dig", "getent", "ip", "nc.openbsd", "ss")
AGNHOST, WEB_SERVER = "--entrypoint=/agnhost", "--cmd=test-webserver"
CRANE_FLAGS = {
    "agnhost": [AGNHOST, "--cmd=pause"],
    "busybox": ["--cmd=sh"],
    "glibc-dns-testing": ["--cmd=sh"],
    "kitten": [AGNHOST, WEB_SERVER],
    "nautilus": [AGNHOST, WEB_SERVER],
    "nginx": ["--cmd=/agnhost,test-webserver"],
    "nonewprivs": [AGNHOST, "--cmd=nonewprivs"],
    "nonroot": ["--cmd=sh", "--user=1234"],
}


def _root_file_system() -> Path:
    root, tools = temp_dir("root"), shell_path("conformance_dir")
    run(ROOT / "hack/image-root", root, *(shutil.which(name) for name in PROGRAMS))
    (root / "usr/bin/nc").symlink_to("nc.openbsd")
    for applet in run("busybox", "--list").stdout.split():
        if not (root / "usr/bin" / applet).exists():
            (root / "usr/bin" / applet).symlink_to("busybox")
    shutil.copytree(tools / "image", root, dirs_exist_ok=True)
    (root / "agnhost-2").symlink_to("agnhost")
    for folder in ("uploads", "root", "home", "var/log", "usr/sbin", "usr/local/bin"):
        (root / folder).mkdir(parents=True, exist_ok=True)
    # Debian's busybox drops variables with a dash in their name. Tests that need its messages run /bin/sh.
    (root / "usr/local/bin/sh").symlink_to("/usr/bin/bash")
    with (root / "etc/passwd").open("a") as users, (root / "etc/group").open("a") as groups:
        users.write("user-defined-in-image:x:1000:1000::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n")
        groups.write("user-defined-in-image:x:1000:\ngroup-defined-in-image:x:50000:user-defined-in-image\n")
    return root


def push_test_images(registries: Registries) -> Path:
    """Returns a file for KUBE_TEST_REPO_LIST."""
    tools, host, repo_list = shell_path("conformance_dir"), registries.region.host, temp_dir("images") / "repo-list.json"
    repo_list.write_text(json.dumps({"promoterE2eRegistry": f"{host}/e2e", "gcRegistry": f"{host}/e2e"}))
    listed = run(tools / "e2e.test", "--list-images", env={"KUBE_TEST_REPO_LIST": repo_list}).stdout
    base = registries.push("e2e/base:1", _root_file_system(), {"Env": ["PATH=/usr/local/bin:/usr/bin"]})
    for image, name in re.findall(rf"^({re.escape(host)}/e2e/([\w-]+):\S+)$", listed, re.MULTILINE):
        if name == "pause":
            registries.run("crane", "mutate", registries.pause_image, "--user=65535:65535", "--tag", image)
        elif name in CRANE_FLAGS:
            page = tools / "image" / name
            layers = [f"--append={shutil.make_archive(str(temp_dir('layer')), 'tar', page)}"] if page.is_dir() else []
            # The variable gives each version its own digest: tests of rollouts compare them.
            registries.run("crane", "mutate", base, *CRANE_FLAGS[name], *layers, f"--env=IMAGE={image}", "--tag", image)
    return repo_list
