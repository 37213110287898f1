#!/usr/bin/env python3
"""Measures the CPU time and peak memory of `kubectl rempart access review -A`, from TLS to the printed text.

A local HTTPS server sends generated pages in the API server's format, with managedFields. Each binding has three subjects. One in
ten is a ClusterRoleBinding. Half refer to a Role of their own with 5 rules, the others to one of 100 ClusterRoles with 30 rules.

Usage: access_review.py PLUGIN [BINDINGS...]       default: 10000 100000
"""
import json
import os
import ssl
import statistics
import subprocess
import sys
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

ROUNDS = 5
RESOURCES = ["secrets", "pods", "pods/log", "pods/exec", "configmaps", "deployments", "serviceaccounts/token"]
LISTS: dict[str, list[str]] = {}  # the JSON of each object, by resource


def add(resource: str, namespace: str, name: str, **fields: object) -> None:
    time = "2026-01-01T00:00:00Z"
    managed = {"manager": "kubectl-create", "operation": "Update", "apiVersion": "rbac.authorization.k8s.io/v1", "time": time,
               "fieldsType": "FieldsV1", "fieldsV1": {f"f:{field}": {} for field in fields}}
    metadata = {"name": name, "namespace": namespace, "uid": "0" * 36, "resourceVersion": "1", "creationTimestamp": time,
                "managedFields": [managed]}
    LISTS[resource].append(json.dumps({"metadata": metadata, **fields}))


def rules(first: int, count: int) -> list[dict[str, Any]]:
    return [{"verbs": ["get", "list", "watch", "create", "patch"], "apiGroups": ["", "apps"],
             "resources": [RESOURCES[number % len(RESOURCES)], f"things{number}"],
             "resourceNames": [] if number % 4 else [f"name{number}"]} for number in range(first, first + count)]


def generate(bindings: int) -> None:
    LISTS.update(sovereignregions=[], roles=[], clusterroles=[], rolebindings=[], clusterrolebindings=[])
    for number in range(100):
        add("clusterroles", "", f"shared{number}", rules=rules(number, 30))
    for number in range(bindings):
        namespace = f"tenant{number // 10}" if number % 10 else ""
        role = {"kind": "ClusterRole", "name": f"shared{number // 2 % 100}"}
        if number % 2:
            role = {"kind": "Role", "name": f"own{number}"}
            add("roles", namespace, role["name"], rules=rules(number, 5))
        subjects = [{"kind": "User", "name": f"user{number}@example.com"}, {"kind": "Group", "name": f"team{number // 10}"},
                    {"kind": "ServiceAccount", "name": f"app{number}", "namespace": namespace or "platform"}]
        add("rolebindings" if namespace else "clusterrolebindings", namespace, f"binding{number}", roleRef=role, subjects=subjects)


class Pages(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        query, items = parse_qs(url.query), LISTS[url.path.rpartition("/")[2]]
        begin = int(query.get("continue", ["0"])[0])
        end = begin + int(query["limit"][0])
        body = f'{{"metadata":{{"continue":"{end if end < len(items) else ""}"}},"items":[{",".join(items[begin:end])}]}}'.encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


def serve(folder: Path) -> Path:
    """Starts the server, and returns its kubeconfig."""
    certificate, key = folder / "tls.crt", folder / "tls.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=bench", "-addext",
                    "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate], check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    server = ThreadingHTTPServer(("127.0.0.1", 0), Pages)
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    cluster = {"server": f"https://127.0.0.1:{server.server_port}", "certificate-authority": str(certificate)}
    kubeconfig = folder / "kubeconfig"
    kubeconfig.write_text(json.dumps({
        "current-context": "bench", "contexts": [{"name": "bench", "context": {"cluster": "bench", "user": "bench"}}],
        "clusters": [{"name": "bench", "cluster": cluster}], "users": [{"name": "bench", "user": {"token": "bench"}}]}))
    return kubeconfig


def measure(kubeconfig: Path, output: str, bindings: int) -> tuple[float, float]:
    """Seconds of CPU, and MiB. Linux counts a parent's memory in a new child's peak, so the peak is read from /proc."""
    before = os.times()
    command = [sys.argv[1], "access", "review", "-A", "-o", output, "--kubeconfig", str(kubeconfig)]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as plugin:
        assert plugin.stdout is not None
        text = plugin.stdout.read(1)  # the plugin now has its whole output, and waits for the pipe
        status = Path(f"/proc/{plugin.pid}/status").read_text()
        text += plugin.stdout.read()
    if plugin.returncode != 0 or text.count(b"@example.com") != bindings:
        sys.exit("the review failed, or lacks bindings")
    after = os.times()
    seconds = after.children_user + after.children_system - before.children_user - before.children_system
    return seconds, int(status.partition("VmHWM:")[2].split()[0]) / 1024


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        kubeconfig = serve(Path(folder))
        print("| bindings | output | CPU, s | peak RSS, MiB |\n|---|---|---|---|")
        for bindings in map(int, sys.argv[2:] or ["10000", "100000"]):
            generate(bindings)
            for output in ("table", "json"):
                seconds, memory = zip(*(measure(kubeconfig, output, bindings) for _ in range(ROUNDS)), strict=True)
                print(f"| {bindings:,} | {output} | {statistics.median(seconds):.2f} ({min(seconds):.2f}–{max(seconds):.2f}) "
                      f"| {max(memory):.0f} |", flush=True)


if __name__ == "__main__":
    main()
