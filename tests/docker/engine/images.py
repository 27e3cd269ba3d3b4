"""Local stand-ins for the public images that ours builds on and that the compose file names, made of Debian's packages.

Nothing is pulled, so that the tests run where no registry of images can be reached. The stand-ins bear the public names.
"""

from __future__ import annotations

import os
import subprocess
from collections.abc import Callable
from pathlib import Path

import yaml

from tests.docker.dockerfile import ROOT, stages

SUITE = "bookworm"
CACHE = ROOT / "build" / "docker"
"""Made once; `make clean` removes it."""
PACKAGES = ("ca-certificates", "python3.11-venv", "libpython3.11-dev")
"""Python, its headers and venv, as in the image that the Dockerfile names."""
OWN_AUTHORITIES = Path("/usr/local/share/ca-certificates")
"""On a network that inspects TLS traffic, its CA certificate is here."""
PROMETHEUS = """
FROM {base}
RUN apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -q --yes --no-install-recommends prometheus
RUN install -d -o nobody /prometheus
USER nobody
ENTRYPOINT ["/usr/bin/prometheus"]
CMD ["--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]
"""


def base_name() -> str:
    """Return the name of the Dockerfile's base image."""
    return stages()[0][0].words[0]


def base_archive() -> Path:
    """Return a tar archive of a Debian root file system with Python."""
    archive = CACHE / f"{SUITE}.tar"
    if not archive.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        unfinished = archive.with_suffix(".part.tar")
        hooks = [
            f"sync-in {OWN_AUTHORITIES} {OWN_AUTHORITIES}",
            'chroot "$1" update-ca-certificates',
            """printf '[global]\\ncert = /etc/ssl/certs/ca-certificates.crt\\n' > "$1/etc/pip.conf" """,
        ]
        run(
            "mmdebstrap",
            "--variant=minbase",
            f"--include={','.join(PACKAGES)}",
            *(f"--customize-hook={hook}" for hook in hooks),
            SUITE,
            str(unfinished),
            *mirrors(),
        )
        unfinished.rename(archive)
    return archive


def mirrors() -> list[str]:
    """Return this machine's apt sources for the same Debian release. There are none on another system."""
    entry = "deb $(REPO_URI) $(RELEASE) $(COMPONENT)"
    listed = run("apt-get", "indextargets", "--format", entry, "Identifier: Packages").splitlines()
    return sorted({line for line in listed if line.split()[2].startswith(SUITE) and line.split()[3] == "main"})


def build_prometheus(docker: Callable[..., str], folder: Path) -> None:
    """Build a stand-in image under the name that the compose file uses for Prometheus."""
    services = yaml.safe_load((ROOT / "docker-compose.yml").read_text())["services"]
    context = folder / "prometheus"
    context.mkdir()
    (context / "Dockerfile").write_text(PROMETHEUS.format(base=base_name()))
    docker("build", "--network", "host", "--tag", services["prometheus"]["image"], str(context))


def run(*command: str, folder: Path = ROOT, **environment: str) -> str:
    """Run a command and return its output. On failure, show the end of the output."""
    done = subprocess.run(
        command, cwd=folder, env={**os.environ, **environment}, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
    )
    assert done.returncode == 0, f"{' '.join(command[:4])}: {done.stdout[-3000:]}"
    return done.stdout
