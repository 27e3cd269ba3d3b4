"""Debian's Caddy as an HTTPS proxy on loopback. It signs its own certificates, which only the test's clients trust."""

from __future__ import annotations

import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.docker.engine.images import CACHE, run
from tests.e2e.harness import wait_for

DOMAIN = "testnet.test"
LOCAL_OPTIONS = "{\nadmin off\nlocal_certs\nskip_install_trust\ndefault_bind 127.0.0.1\n}\n"


def unpack_caddy() -> Path:
    """Return the path of the program. Installing its package would start a server."""
    program = CACHE / "caddy"
    if not program.exists():
        with tempfile.TemporaryDirectory(dir=CACHE) as folder:
            run("sh", "-ec", "apt-get download -q caddy; dpkg-deb --extract caddy_*.deb .", folder=Path(folder))
            shutil.move(Path(folder, "usr/bin/caddy"), program)
    return program


@contextmanager
def serving(program: Path, folder: Path) -> Iterator[Path]:
    """Serve the Caddyfile in `folder`, in this thread's network namespace. Yield the root certificate. `folder` becomes a CURL_HOME."""
    (folder / "local").write_text(LOCAL_OPTIONS + (folder / "Caddyfile").read_text())
    root = folder / "caddy/pki/authorities/local/root.crt"
    (folder / ".curlrc").write_text(f'cacert = "{root}"\nresolve = "{DOMAIN}:443:127.0.0.1"\nnoproxy = "*"\n')
    homes = dict.fromkeys(("HOME", "XDG_DATA_HOME", "CURL_HOME"), str(folder))
    with subprocess.Popen([program, "run", "--adapter", "caddyfile", "--config", folder / "local"], env=homes) as process:

        def has_certificate() -> bool:
            assert process.poll() is None
            return subprocess.run(["curl", f"https://{DOMAIN}"], env=homes, capture_output=True).returncode == 0

        try:
            wait_for("certificate of the proxy", has_certificate)
            yield root
        finally:
            process.kill()
