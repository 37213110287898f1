"""Creates a token of NSS, which stands in for a vendor's HSM."""
import secrets
import shutil
import urllib.parse
from pathlib import Path

import pytest

from lib.paths import temp_dir
from lib.process import run


class NssToken:
    def __init__(self) -> None:
        modules = [*Path("/usr/lib").glob("*/libsoftokn3.so"), *Path("/usr/lib").glob("*/nss/libsoftokn3.so")]
        if not modules or not shutil.which("certutil"):
            pytest.skip("NSS is not installed (Debian: libnss3-tools)")
        self.module, self.folder = str(modules[0]), temp_dir("nss")
        self.pin_file = self.folder / "pin"
        self.pin_file.write_text(secrets.token_hex(12))
        run("certutil", "-N", "-d", f"sql:{self.folder}", "-f", self.pin_file)
        self.reserved = f"configdir='sql:{self.folder}' certPrefix='' keyPrefix='' secmod='secmod.db' dbTokenDescription='rempart' flags="
        self.flags = {"--hsm-module": self.module, "--hsm-token": "rempart", "--hsm-pin-file": self.pin_file, "--hsm-reserved": self.reserved}
        self.uri = f"pkcs11:token=rempart?module-path={self.module}&pin-source={self.pin_file}&x-reserved={urllib.parse.quote(self.reserved)}"
