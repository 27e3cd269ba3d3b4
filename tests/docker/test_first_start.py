"""The images that a recent Compose pulls on a new machine. Compose 1.29 builds before it pulls, so it cannot show these errors."""

import os
import subprocess
from pathlib import Path

import pytest
import yaml

from tests.docker.dockerfile import ROOT
from tests.docker.empty_engine import END_OF_RUN, empty_engine
from tests.docker.engine.containers import FIRST_START, examples, reference_examples

# The gate has no recent Compose, so these tests belong to the area `deploy`, which installs it.
pytestmark = pytest.mark.release

COMPOSE = ROOT / ".venv-compose/bin/docker-compose"
SERVICES = yaml.safe_load((ROOT / "docker-compose.yml").read_text())["services"]
MONITORING = {SERVICES[name]["image"] for name in ("prometheus", "grafana")}
GUIDES = {
    "compose": FIRST_START,
    "private network": reference_examples("A private network")[1],
    "hosting": examples("hosting", "Start the network")[0],
}


def pulled_by(commands: str, folder: Path, override: str = "services: {}") -> set[str]:
    """Run shell commands until Compose has all its images, and return the images that it tried to pull."""
    if not COMPOSE.exists():
        pytest.skip("a recent Compose is missing: run tools/setup.sh compose")
    (folder / "override.yml").write_text(override)
    for name in ("mnemonic.txt", "team.txt"):
        (folder / name).touch()
    with empty_engine() as engine:
        variables = {
            "PATH": os.environ["PATH"],
            "HOME": str(folder),
            "COMPOSE": str(COMPOSE),
            "COMPOSE_FILE": f"{ROOT}/docker-compose.yml:{folder}/override.yml",
            "DOCKER_HOST": engine.host,
            "DOCKER_BUILDKIT": "0",  # The stand-in has only the classic builder.
        }
        script = 'docker() { shift; "$COMPOSE" "$@"; }\n' + commands
        done = subprocess.run(["bash", "-ec", script], cwd=folder, env=variables, capture_output=True, text=True)
    assert END_OF_RUN in done.stderr, done.stderr
    return engine.pulls


@pytest.mark.parametrize("guide", GUIDES)
def test_first_start_pulls_only_prometheus_and_grafana(tmp_path: Path, guide: str) -> None:
    assert pulled_by(GUIDES[guide], tmp_path) == MONITORING


def test_up_without_an_earlier_build_tries_to_pull_our_image(tmp_path: Path) -> None:
    """If this fails with a newer Compose, the guides no longer need a separate build."""
    assert pulled_by("docker compose up --build --detach", tmp_path) == {*MONITORING, "shardnet:latest"}


def test_image_of_an_override_file_is_pulled(tmp_path: Path) -> None:
    image = "registry.example.org/shardnet:1"
    override = yaml.safe_dump({"services": {"node-1": {"image": image}}})
    assert pulled_by(FIRST_START, tmp_path, override) == {*MONITORING, image}
