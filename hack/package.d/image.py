#!/usr/bin/env python3
"""Packs a file system as an image: an OCI archive, which skopeo, podman and containerd read, and the list of its parts (SPDX 2.3).

Entry point, user, ports and labels are those of the Dockerfile's last stage. All times are SOURCE_DATE_EPOCH.

Usage: image.py --root FOLDER --dockerfile FILE --version V --commit C --gcc VERSION --name NAME [--architecture A] --out PATH
       writes PATH.tar and PATH.spdx.json
"""
import argparse
import gzip
import hashlib
import io
import json
import os
import re
import shlex
import sys
import tarfile
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

# What is compiled into the programs, and so leaves no library in the image.
COMPILED_IN = ("libboost-dev", "libcli11-dev", "nlohmann-json3-dev", "libp11-kit-dev")
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}

Json = dict[str, Any]


def entries(root: Path) -> list[Path]:
    return sorted(root.rglob("*"), key=lambda path: path.relative_to(root).as_posix())


def layer(root: Path, when: int) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=tarfile.PAX_FORMAT) as tar:
        for path in entries(root):
            member = tar.gettarinfo(path, path.relative_to(root).as_posix())
            member.uid = member.gid = 0
            member.uname = member.gname = ""
            member.mtime = when
            if member.isreg():
                with path.open("rb") as content:
                    tar.addfile(member, content)
            else:
                tar.addfile(member)
    return buffer.getvalue()


def last_stage(dockerfile: str, arguments: dict[str, str]) -> Json:
    """The `config` member of an image's configuration."""
    config: Json = {"Labels": {}, "ExposedPorts": {}, "Env": ["PATH=/usr/bin"]}
    stage = re.split(r"^FROM .*\n", dockerfile, flags=re.MULTILINE)[-1].replace("\\\n", " ")
    for line in stage.splitlines():
        word, _, rest = line.strip().partition(" ")
        if word == "LABEL":
            for pair in shlex.split(rest):
                name, _, value = pair.partition("=")
                config["Labels"][name] = re.sub(r"\$(\w+)", lambda found: arguments[found[1]], value)
        elif word == "USER":
            config["User"] = rest
        elif word == "EXPOSE":
            config["ExposedPorts"] |= {f"{port}/tcp": {} for port in rest.split()}
        elif word == "ENTRYPOINT":
            config["Entrypoint"] = json.loads(rest)
        elif word not in ("", "ARG", "COPY", "#"):
            raise SystemExit(f"Dockerfile: {word} in the last stage is unknown here")
    return config


class Archive:
    """An OCI image layout in a tar file."""

    def __init__(self, when: int) -> None:
        self.when = when
        self.files: dict[str, bytes] = {"oci-layout": b'{"imageLayoutVersion":"1.0.0"}'}

    def blob(self, content: bytes, media_type: str) -> Json:
        digest = hashlib.sha256(content).hexdigest()
        self.files[f"blobs/sha256/{digest}"] = content
        return {"mediaType": media_type, "digest": f"sha256:{digest}", "size": len(content)}

    def write(self, path: Path) -> None:
        with tarfile.open(path, "w", format=tarfile.USTAR_FORMAT) as tar:
            for name, content in sorted(self.files.items()):
                member = tarfile.TarInfo(name)
                member.size, member.mtime, member.mode = len(content), self.when, 0o644
                tar.addfile(member, io.BytesIO(content))


def text(value: Json) -> bytes:
    return json.dumps(value, separators=(",", ":"), sort_keys=True).encode()


def pack(root: Path, config: Json, name: str, when: int, compression: int = 9, architecture: str = "") -> Archive:
    archive = Archive(when)
    content = layer(root, when)
    packed = archive.blob(gzip.compress(content, compression, mtime=0), "application/vnd.oci.image.layer.v1.tar+gzip")
    created = datetime.fromtimestamp(when, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    image = {
        "created": created,
        "architecture": architecture or ARCHITECTURES[os.uname().machine],
        "os": "linux",
        "config": config,
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(content).hexdigest()}"]},
        "history": [{"created": created, "created_by": "hack/package"}],
    }
    described = archive.blob(text(image), "application/vnd.oci.image.config.v1+json")
    media_type = "application/vnd.oci.image.manifest.v1+json"
    manifest = archive.blob(text({"schemaVersion": 2, "mediaType": media_type, "config": described, "layers": [packed]}), media_type)
    manifest["annotations"] = {"org.opencontainers.image.ref.name": name}
    archive.files["index.json"] = text({"schemaVersion": 2, "manifests": [manifest]})
    return archive


def fields(entry: str) -> dict[str, str]:
    """A package's entry as dpkg writes it, less what goes on in a second line."""
    return dict(line.split(": ", 1) for line in entry.splitlines() if re.match(r"[A-Z][A-Za-z-]*: ", line))


def installed(package: str) -> dict[str, str]:
    with os.popen(f"dpkg-query -s {shlex.quote(package)}") as answer:
        return fields(answer.read())


def cxx_library(gcc: str) -> dict[str, str]:
    """It comes with the compiler, and is no package of Debian's."""
    return {"Package": "libstdc++", "Version": gcc, "Purl": f"pkg:generic/gcc@{gcc}"}


def debian_purl(package: dict[str, str]) -> str:
    upstream = "&upstream=" + package["Source"].split()[0] if "Source" in package else ""  # Debian's advisories name the source package
    release = f"{package['Package']}@{package['Version']}".replace("+", "%2B")
    return f"pkg:deb/debian/{release}?arch={package['Architecture']}&distro=debian-12{upstream}"


def parts(root: Path, name: str, version: str, commit: str, gcc: str, when: int) -> Json:
    """Which packages are in the image, or compiled into its programs."""
    present = [fields(path.read_text()) for path in sorted((root / "var/lib/dpkg/status.d").iterdir())]
    data = [one for one in present if one["Architecture"] == "all"]
    libraries = [one for one in present if one not in data] + [cxx_library(gcc)]
    compiled = [installed(package) for package in COMPILED_IN]
    return sbom({"DYNAMIC_LINK": libraries, "STATIC_LINK": compiled, "CONTAINS": data}, name, version, commit, when)


def sbom(related: dict[str, list[dict[str, str]]], name: str, version: str, commit: str, when: int) -> Json:
    """An SPDX document of Rempart and these packages, by their relation to it."""
    first = {
        "SPDXID": "SPDXRef-rempart", "name": "rempart", "versionInfo": version, "downloadLocation": "NOASSERTION",
        "filesAnalyzed": False, "licenseDeclared": "Apache-2.0", "licenseConcluded": "Apache-2.0", "copyrightText": "NOASSERTION",
    }  # fmt: skip
    packages, relations = [first], [("SPDXRef-DOCUMENT", "DESCRIBES", "SPDXRef-rempart")]
    for relation, found in related.items():
        for one in found:
            spdx = "SPDXRef-" + re.sub(r"[^A-Za-z0-9.-]", "-", one["Package"])
            packages.append({
                "SPDXID": spdx, "name": one["Package"], "versionInfo": one["Version"], "downloadLocation": "NOASSERTION",
                "filesAnalyzed": False, "licenseDeclared": "NOASSERTION", "licenseConcluded": "NOASSERTION", "copyrightText": "NOASSERTION",
                "externalRefs": [{
                    "referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl",
                    "referenceLocator": one.get("Purl") or debian_purl(one),
                }],
            })  # fmt: skip
            relations.append(("SPDXRef-rempart", relation, spdx))
    return {
        "spdxVersion": "SPDX-2.3",
        "dataLicense": "CC0-1.0",
        "SPDXID": "SPDXRef-DOCUMENT",
        "name": name,
        "documentNamespace": f"https://rempart.dev/spdx/{name.replace(':', '-')}-{commit}",
        "creationInfo": {
            "created": datetime.fromtimestamp(when, UTC).strftime("%Y-%m-%dT%H:%M:%SZ"),
            "creators": ["Tool: rempart-hack-package"],
        },
        "packages": packages,
        "relationships": [
            {"spdxElementId": one, "relationshipType": relation, "relatedSpdxElement": other} for one, relation, other in relations
        ],
    }


def main() -> int:
    parser = argparse.ArgumentParser()
    for flag in ("--root", "--dockerfile", "--version", "--commit", "--gcc", "--name", "--out"):
        parser.add_argument(flag, required=True)
    parser.add_argument("--architecture", default="")
    given = parser.parse_args()
    when = int(os.environ["SOURCE_DATE_EPOCH"])
    root = Path(given.root)
    config = last_stage(Path(given.dockerfile).read_text(), {"VERSION": given.version, "COMMIT": given.commit})
    pack(root, config, given.name, when, architecture=given.architecture).write(Path(f"{given.out}.tar"))
    listed = parts(root, f"{given.name}-{given.architecture}".rstrip("-"), given.version, given.commit, given.gcc, when)
    Path(f"{given.out}.spdx.json").write_text(json.dumps(listed, indent=1) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
