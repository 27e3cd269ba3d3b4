"""The override file for SELinux, as Compose merges it. No test has SELinux itself."""

import os
import subprocess
from pathlib import Path

import yaml

from tests.docker.dockerfile import ROOT
from tests.docker.engine.containers import reference_examples
from tests.needs import need_program


def mounts(**variables: str) -> dict[tuple[str, Path, str], set[str]]:
    """Return the options of each bind mount, by its service, source and target."""
    program = need_program(("docker-compose",), "docker-compose", "brew install docker-compose")
    config = yaml.safe_load(subprocess.check_output([program, "config"], cwd=ROOT, env=os.environ | variables))
    found = {}
    for name, service in config["services"].items():
        for volume in service["volumes"]:
            if isinstance(volume, dict):
                source, target = volume["source"], volume["target"]
                options = ",".join(filter(None, ("ro" if volume.get("read_only") else "rw", volume.get("bind", {}).get("selinux"))))
            else:
                source, target, options = volume.split(":")
            if source not in config["volumes"]:
                found[name, Path(source), target] = set(options.split(","))
    return found


def test_override_labels_every_default_mount_and_no_folder_of_the_user(tmp_path: Path) -> None:
    files = reference_examples("File permissions")[1].strip().removeprefix("COMPOSE_FILE=")
    plain = mounts(COMPOSE_FILE="docker-compose.yml")
    merged = mounts(COMPOSE_FILE=files, COMPOSE_CONTRACTS_DIR=str(tmp_path), COMPOSE_COMPILERS_DIR=str(tmp_path))
    assert all(options == {"ro"} for options in plain.values())
    assert {(name, target) for name, _, target in plain} <= {(name, target) for name, _, target in merged}
    labelled = {source for (_, source, _), options in merged.items() if options == {"ro", "z"}}
    assert all(source.is_relative_to(ROOT / "docker") for source in labelled)
    assert all(any(map(source.is_relative_to, labelled)) for _, source, _ in plain)
    assert [options for (_, source, _), options in merged.items() if source == tmp_path] == [{"ro"}] * 8
