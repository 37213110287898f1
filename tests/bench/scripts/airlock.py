"""Copies signed images from one registry to an empty one and verifies their signatures: with rempart-airlock, and with oras or
skopeo followed by cosign verify. All work on four images at a time. Started by airlock.sh."""
import argparse
import contextlib
import hashlib
import http.client
import json
import os
import random
import re
import shutil
import statistics
import subprocess
import time
import urllib.parse
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from oci_push import Repository

AT_A_TIME = 4
REGISTRIES: dict[str, int] = {}  # process IDs by name
Images = dict[str, str]  # digests by repository


@dataclass
class Usage:
    cpu: float  # seconds
    memory: float  # the largest process's peak, MiB


def peak_of(process: subprocess.Popen[bytes]) -> float:
    found = re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{process.pid}/status").read_text())
    return int(found[1]) / 1024 if found else 0


def cpu_of_registries() -> float:
    fields = (Path(f"/proc/{pid}/stat").read_text().split() for pid in REGISTRIES.values())
    return sum(int(one[13]) + int(one[14]) for one in fields) / os.sysconf("SC_CLK_TCK")


def finish(process: subprocess.Popen[bytes]) -> Usage:
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = status
    if status != 0:
        raise SystemExit(f"{process.args!r} failed")
    return Usage(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def run(*command: str) -> Usage:
    return finish(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))


@contextlib.contextmanager
def registry(name: str) -> Iterator[str]:
    config, log = Path(f"{name}.yaml"), Path(f"{name}.log")
    config.write_text(json.dumps({"version": "0.1", "log": {"level": "info", "accesslog": {"disabled": True}},
                                  "storage": {"filesystem": {"rootdirectory": str(Path(name).resolve())}},
                                  "http": {"addr": "127.0.0.1:0", "secret": "bench"}}))
    with subprocess.Popen(["registry", "serve", config], stderr=log.open("w")) as process:
        REGISTRIES[name] = process.pid
        try:
            while not (found := re.search(r"listening on ([0-9.:]+)", log.read_text())):
                if process.poll() is not None:
                    raise SystemExit(log.read_text())
                time.sleep(0.05)
            yield found[1]
        finally:
            process.kill()
    shutil.rmtree(name, ignore_errors=True)


def publish(host: str, name: str, layers: int, size: int) -> str:
    generator = random.Random(name)
    digest: str = Repository(f"{host}/{name}").push("1.0.0", *(generator.randbytes(size) for _ in range(layers)))
    run("cosign", "sign", "-y", "--key", "cosign.key", "--signing-config", "signing.json", "--trusted-root", "root.json", f"{host}/{name}@{digest}")
    return digest


def with_peer(tool: str) -> Callable[[Images, str, str], Usage]:
    def one(name: str, digest: str, source: str, target: str) -> list[Usage]:
        if tool == "oras":
            copy = run("oras", "cp", "-r", "--from-plain-http", "--to-plain-http", f"{source}/{name}:1.0.0", f"{target}/{name}:1.0.0")
        else:  # which leaves the signature behind, so that is verified at the source
            copy = run("skopeo", "--insecure-policy", "copy", "--all", "--preserve-digests", "--src-tls-verify=false", "--dest-tls-verify=false",
                       f"docker://{source}/{name}:1.0.0", f"docker://{target}/{name}:1.0.0")
        where = target if tool == "oras" else source
        offline = ["--insecure-ignore-tlog", "--trusted-root", "root.json"]
        return [copy, run("cosign", "verify", "--key", "cosign.pub", *offline, f"{where}/{name}@{digest}")]

    def copy_all(images: Images, source: str, target: str) -> Usage:
        with ThreadPoolExecutor(AT_A_TIME) as pool:
            usages = [usage for both in pool.map(lambda name: one(name, images[name], source, target), images) for usage in both]
        return Usage(sum(usage.cpu for usage in usages), max(usage.memory for usage in usages))
    return copy_all


def with_bare_copy(images: Images, source: str, target: str) -> Usage:
    """The floor: hashes each layer and passes it on through one buffer. It copies no manifest, and verifies no signature."""
    def copy(name: str, layer: dict[str, str]) -> None:
        download, upload = http.client.HTTPConnection(source), http.client.HTTPConnection(target)
        upload.request("POST", f"/v2/{name}/blobs/uploads/")
        with upload.getresponse() as started:
            location = urllib.parse.urlsplit(started.headers["Location"])
        download.request("GET", f"/v2/{name}/blobs/{layer['digest']}")
        body, buffer, digest = download.getresponse(), memoryview(bytearray(256 << 10)), hashlib.sha256()

        def pieces() -> Iterator[memoryview]:
            while size := body.readinto(buffer):
                digest.update(buffer[:size])
                yield buffer[:size]
        upload.request("PUT", f"{location.path}?{location.query}&digest={layer['digest']}", pieces(), {"Content-Length": str(layer["size"])})
        if upload.getresponse().status != http.client.CREATED or not layer["digest"].endswith(digest.hexdigest()):
            raise SystemExit("the bare copy failed")

    began, layers = time.process_time(), []
    for name, digest in images.items():
        repository = Repository(f"{source}/{name}")
        layers += [(name, layer) for layer in json.load(repository.call("GET", f"{repository.url}/manifests/{digest}"))["layers"]]
    with ThreadPoolExecutor(AT_A_TIME) as pool:
        list(pool.map(lambda one: copy(*one), layers))
    return Usage(time.process_time() - began, 0)


def declare_airlock(images: Images, source: str, target: str) -> None:
    key, names = Path("cosign.pub").read_text(), list(images)
    groups = [names[start::AT_A_TIME] for start in range(min(AT_A_TIME, len(names)))]
    channels = [{"name": f"c{number}", "images": [{"name": name.split("/")[1], "repository": name} for name in group]}
                for number, group in enumerate(groups)]
    spec = {"region": "france", "registry": {"host": "registry.example"},
            "signatures": [{"name": "vendor", "publicKey": key, "repositories": ["**"]}],
            "approvals": {"quorum": 1, "approvers": [{"name": "one", "publicKey": key}]}, "waves": [{"name": "all", "selector": {}}],
            "source": {"registry": {"host": source}, "channels": channels}, "quarantine": {"registry": {"host": target}}}
    run("kubectl", "delete", "airlocks,releases.rempart.dev", "--all")
    airlock = {"apiVersion": "rempart.dev/v1alpha1", "kind": "Airlock", "metadata": {"name": "bench"}, "spec": spec}
    Path("airlock.json").write_text(json.dumps(airlock))
    run("kubectl", "apply", "-f", "airlock.json")


def with_rempart(images: Images, _source: str, _target: str) -> Usage:
    programs = [subprocess.Popen(["rempart-airlock", role, "--metrics-addr", "0", "--health-addr", "0"], stderr=subprocess.DEVNULL)
                for role in ("receive", "evaluate")]
    watch = ["kubectl", "get", "releases.rempart.dev", "--watch", "--request-timeout=10m",
             "-o", r'jsonpath={.metadata.name} {.status.evaluation.result}{"\n"}']
    passed = set()
    with subprocess.Popen(watch, stdout=subprocess.PIPE, text=True) as releases:
        for line in releases.stdout or []:
            if line.split()[1:] == ["Passed"]:
                passed.add(line)
            if len(passed) == min(AT_A_TIME, len(images)):
                break
        releases.kill()
    peak = max(peak_of(program) for program in programs)  # rusage would count this script's memory from before the exec
    for program in programs:
        program.terminate()
    cpu = sum(finish(program).cpu for program in programs)
    if len(passed) < min(AT_A_TIME, len(images)):
        raise SystemExit("rempart-airlock did not finish")
    return Usage(cpu, peak)


def measure(title: str, images: Images, source: str, rounds: int) -> None:
    subjects = {"rempart-airlock": with_rempart, "oras, cosign": with_peer("oras"), "skopeo, cosign": with_peer("skopeo")}
    if len(images) == 1:  # with many, Python's own time would dominate
        subjects["SHA-256, bare copy"] = with_bare_copy
    runs: dict[str, list[tuple[float, Usage, float]]] = {name: [] for name in subjects}
    for _ in range(rounds):
        for name, subject in subjects.items():
            with registry("target") as target:
                declare_airlock(images, source, target)
                os.sync()
                began, served = time.monotonic(), cpu_of_registries()
                usage = subject(images, source, target)
                runs[name].append((time.monotonic() - began, usage, cpu_of_registries() - served))
    for name, results in runs.items():
        seconds, cpu, served = (statistics.median(column) for column in zip(*((took, usage.cpu, served) for took, usage, served in results)))
        memory = f"{max(usage.memory for _, usage, _ in results):.0f}" if name == "rempart-airlock" else ""
        print(f"| {title} | {name} | {seconds:.2f} | {cpu:.2f} | {served:.2f} | {memory} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="hack/bench airlock")
    parser.add_argument("folder", help=argparse.SUPPRESS)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--megabytes", type=int, default=512, help="of the large image, in four layers")
    parser.add_argument("--images", type=int, default=100, help="small ones, of three layers of 100 kB; at most 200")
    options = parser.parse_args()
    os.chdir(options.folder)
    os.environ.update(COSIGN_PASSWORD="", OTEL_TRACES_EXPORTER="none", HOME=options.folder, XDG_DATA_HOME=options.folder)
    run("cosign", "generate-key-pair")
    run("cosign", "signing-config", "create", "--out", "signing.json")
    run("cosign", "trusted-root", "create", "--out", "root.json")
    with registry("source") as source, ThreadPoolExecutor(2) as pool:
        large = {"acme/large": publish(source, "acme/large", 4, options.megabytes * 250_000)}
        names = [f"acme/small{number}" for number in range(options.images)]
        small = dict(zip(names, pool.map(lambda name: publish(source, name, 3, 100_000), names)))
        print("| images | with | seconds | CPU seconds | the registries' CPU seconds | peak MiB |\n|---|---|---|---|---|---|")
        measure(f"one of {options.megabytes} MB", large, source, options.rounds)
        measure(f"{options.images} small", small, source, options.rounds)


if __name__ == "__main__":
    main()
