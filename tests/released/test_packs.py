"""Scenario packs that users copied from release 253bf59 still run, through the alias `node.scenarios`.

`data/253bf59-packs.tar.xz` holds that release's packs verbatim. Each is loaded as a user's copy would be: as one more file among the packs.
"""

import sys
import tarfile
from pathlib import Path

import pytest

from shardnet.apps.scenarios import packs
from shardnet.apps.scenarios.playing import PlayOptions, perform
from tests.shardnet.apps.scenarios.network import PAYER, Network

ARCHIVE = Path(__file__).parent / "data" / "253bf59-packs.tar.xz"


@pytest.fixture
def copies(tmp_path, monkeypatch):
    """Install each released pack as `copied_NAME`, and yield these names."""
    names = []
    with tarfile.open(ARCHIVE) as archive:
        for member in archive:
            if member.isfile() and (stem := Path(member.name).stem) != "__init__":
                names.append(f"copied_{stem}")
                (tmp_path / f"copied_{stem}.py").write_bytes(archive.extractfile(member).read())
    monkeypatch.setattr(packs, "__path__", [*packs.__path__, str(tmp_path)])
    yield names
    for name in names:
        sys.modules.pop(f"{packs.__name__}.{name}", None)


def test_every_released_scenario_pack_imports(copies):
    assert len(copies) == 13
    for name in copies:
        pack = packs.load(name)
        assert "from node.scenarios." in Path(pack.__file__).read_text()
        assert {"SHARDS", "cast", "play"} <= vars(pack).keys()


@pytest.mark.parametrize("name", ["copied_art", "copied_token"])
def test_scenario_pack_from_a_release_runs_and_its_bookkeeping_balances(copies, name):
    network = Network(2)
    outcome = perform(lambda: network, PlayOptions(name, PAYER), lambda sentence: None)
    assert outcome.adds_up, outcome.lines()
    assert any(account.earned for account in outcome.accounts["coins"].values())
