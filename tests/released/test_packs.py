"""Scenario packs that users copied from a release still run.

`data/RELEASE-packs.tar.xz` holds a release's packs verbatim. Each is loaded as a user's copy would be: as one more file among the packs.
The packs of 253bf59 import the alias `node.scenarios`, and those of 9587d5d (0.9.0) import `shardnet.apps.scenarios`.
"""

import re
import sys
import tarfile
from pathlib import Path

import pytest

from shardnet.apps.scenarios import packs
from shardnet.apps.scenarios.playing import PlayOptions, perform
from tests.released.kept import DATA
from tests.shardnet.apps.scenarios.network import PAYER, Network

IMPORTED_PACKAGE = {"253bf59": "node.scenarios", "9587d5d": "shardnet.apps.scenarios"}
CONTRACT_SCENARIOS = ("token", "holders", "lending", "dao", "art", "land", "storage", "data", "tools", "science")
RUNS = [
    ("253bf59", "art"),
    ("253bf59", "token"),
    *(pytest.param("9587d5d", name, marks=() if name in ("art", "lending") else pytest.mark.release) for name in CONTRACT_SCENARIOS),
]


@pytest.fixture
def copies(release, tmp_path, monkeypatch):
    """Install each pack of a release as `copied_NAME`, and yield these names."""
    names = []
    with tarfile.open(DATA / f"{release}-packs.tar.xz") as archive:
        for member in archive:
            if member.isfile() and (stem := Path(member.name).stem) != "__init__":
                names.append(f"copied_{stem}")
                (tmp_path / f"copied_{stem}.py").write_bytes(archive.extractfile(member).read())
    monkeypatch.setattr(packs, "__path__", [*packs.__path__, str(tmp_path)])
    yield names
    for name in names:
        sys.modules.pop(f"{packs.__name__}.{name}", None)


@pytest.mark.parametrize("release", IMPORTED_PACKAGE)
def test_every_released_scenario_pack_imports(copies, release):
    assert len(copies) == 13
    for name in copies:
        pack = packs.load(name)
        assert f"from {IMPORTED_PACKAGE[release]}." in Path(pack.__file__).read_text()
        assert {"SHARDS", "cast", "play"} <= vars(pack).keys()


@pytest.mark.parametrize("release", ["9587d5d"])
def test_released_packs_keep_their_constants(copies):
    for name in copies:
        released, current = packs.load(name), packs.load(name.removeprefix("copied_"))
        for constant in re.findall(r"^([A-Z_]+) = ", Path(released.__file__).read_text(), re.MULTILINE):
            assert getattr(current, constant, None) == getattr(released, constant), f"{name}.{constant}"


@pytest.mark.parametrize(("release", "name"), RUNS)
def test_scenario_pack_from_a_release_runs_and_its_bookkeeping_balances(copies, name):
    network = Network(2)
    outcome = perform(lambda: network, PlayOptions(f"copied_{name}", PAYER), lambda sentence: None)
    assert outcome.adds_up, outcome.lines()
    assert any(account.earned for account in outcome.accounts["coins"].values())
