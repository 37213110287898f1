"""The real Trivy and Grype, with tiny databases of invented vulnerabilities. Each affects openssl before FIXED on Debian 12."""
import contextlib
import datetime
import json
import sqlite3
import struct
from collections.abc import Mapping, Sequence
from pathlib import Path

from lib.paths import optional_tool
from lib.process import Env, run

VULNERABLE, FIXED = "3.0.11-1", "3.0.14-1"
CVE = "CVE-2099-0001"
OFFLINE: Env = {"TRIVY_SKIP_DB_UPDATE": "true", "TRIVY_SKIP_JAVA_DB_UPDATE": "true", "TRIVY_SKIP_VEX_REPO_UPDATE": "true",
                "TRIVY_SKIP_VERSION_CHECK": "true", "TRIVY_DISABLE_TELEMETRY": "true", "TRIVY_OFFLINE_SCAN": "true", "TRIVY_IMAGE_SRC": "remote",
                "GRYPE_DB_AUTO_UPDATE": "false", "GRYPE_CHECK_FOR_APP_UPDATE": "false"}
PAGE = 4096
Bucket = Mapping[str, "Bucket | str"]


def _append_bucket(file: bytearray, bucket: Bucket) -> int:
    """Appends it as one bbolt leaf with overflow pages, and returns the page's number."""
    elements, data = b"", b""
    for left, (name, value) in zip(range(len(bucket), 0, -1), sorted(bucket.items()), strict=True):
        stored = value.encode() if isinstance(value, str) else struct.pack("<QQ", _append_bucket(file, value), 0)
        elements += struct.pack("<IIII", not isinstance(value, str), 16 * left + len(data), len(name), len(stored))
        data += name.encode() + stored
    number, overflow = len(file) // PAGE, (15 + len(elements + data)) // PAGE
    file += (struct.pack("<QHHI", number, 0x02, len(bucket), overflow) + elements + data).ljust((overflow + 1) * PAGE, b"\0")
    return number


def _bbolt_file(root: Bucket) -> bytes:
    file = bytearray(2 * PAGE) + struct.pack("<QHHI", 2, 0x10, 0, 0).ljust(PAGE, b"\0")  # two meta pages, and an empty free list
    root_page = _append_bucket(file, root)
    for number in (0, 1):
        meta, fnv = struct.pack("<IIIIQQQQQ", 0xED0CDAED, 2, PAGE, 0, root_page, 0, 2, len(file) // PAGE, number), 0xCBF29CE484222325
        for byte in meta:
            fnv = (fnv ^ byte) * 0x100000001B3 % 2**64
        struct.pack_into("<QHHI56sQ", file, number * PAGE, number, 0x04, 0, 0, meta, fnv)
    return bytes(file)


def _write_trivy_database(folder: Path, cves: Sequence[str], built: datetime.datetime) -> None:
    (folder / "db").mkdir(parents=True)
    (folder / "db/trivy.db").write_bytes(_bbolt_file({
        "debian 12": {"openssl": dict.fromkeys(cves, json.dumps({"FixedVersion": FIXED}))},
        "vulnerability": dict.fromkeys(cves, json.dumps({"Severity": "CRITICAL", "VendorSeverity": {"nvd": 4}}))}))
    (folder / "db/metadata.json").write_text(json.dumps({"Version": 2, "UpdatedAt": built.isoformat(), "DownloadedAt": built.isoformat()}))


def _write_grype_database(folder: Path, cves: Sequence[str], built: datetime.datetime) -> None:
    """Schema 6; `grype db import` adds the other tables. Debian 9 is past its end of life."""
    folder.mkdir(parents=True)
    source = folder / "vulnerability.db"
    with contextlib.closing(sqlite3.connect(source)) as db, db:
        db.executescript("""
            create table db_metadata (build_timestamp datetime not null, model integer not null, revision integer not null,
                                      addition integer not null);
            create table blobs (id integer primary key, value text not null);
            create table providers (id text primary key);
            create table packages (id integer primary key, ecosystem text, name text);
            create table operating_systems (id integer primary key, name text, release_id text, major_version text, minor_version text,
                                            label_version text, codename text, channel text, eol_date datetime);
            create table vulnerability_handles (id integer primary key, name text not null, status text not null, provider_id text not null,
                                                blob_id integer);
            create table affected_package_handles (id integer primary key, vulnerability_id integer not null, operating_system_id integer,
                                                   package_id integer, blob_id integer);
            insert into providers values ('debian');
            insert into packages values (1, 'deb', 'openssl');
            insert into operating_systems values (1, 'debian', 'debian', '12', '', '', 'bookworm', '', null),
                                                 (2, 'debian', 'debian', '9', '', '', 'stretch', '', '2022-06-30 00:00:00+00:00');""")
        db.execute("insert into db_metadata values (?, 6, 1, 4)", [built.isoformat(" ")])
        affected = {"version": {"type": "deb", "constraint": f"< {FIXED}"}, "fix": {"version": FIXED, "state": "fixed"}}
        db.execute("insert into blobs values (1, ?)", [json.dumps({"ranges": [affected]})])
        for number, cve in enumerate(cves, 2):
            rating = {"scheme": "CHMLN", "value": "critical", "rank": 1}
            db.execute("insert into blobs values (?, ?)", [number, json.dumps({"id": cve, "severities": [rating]})])
            db.execute("insert into vulnerability_handles values (?, ?, 'active', 'debian', ?)", [number, cve, number])
            db.execute("insert into affected_package_handles values (?, ?, 1, 1, 1)", [number, number])
    run(scanner_program("grype"), "db", "import", source, env={**OFFLINE, "GRYPE_DB_CACHE_DIR": folder})
    source.unlink()


def scanner_program(tool: str) -> Path:
    return optional_tool("scanners", tool)


def write_database(tool: str, folder: Path, cves: Sequence[str] = (CVE,), days_old: int = 0) -> Path:
    """`folder` is then Trivy's cache folder, or GRYPE_DB_CACHE_DIR."""
    built = datetime.datetime.now(datetime.UTC) - datetime.timedelta(days=days_old)
    (_write_trivy_database if tool == "trivy" else _write_grype_database)(folder, cves, built)
    return folder
