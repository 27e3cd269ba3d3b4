"""The compiled adapters match their sources, and their addresses stay."""

import json

import pytest

from shard.contracts.hashes import changed_since
from shard.operations import CODE_BYTES_MAX
from shardnet.client.abis.adapters import ADAPTER_NAMES, adapter_builds, kit_contracts
from shardnet.client.adapters.directory import default_address, directory_address
from shardnet.client.adapters.placements import STANDARDS
from tests.e2e.clients import require_installed
from tools.adapters import strict
from tools.adapters.compiler import ADAPTER_PROJECT, KIT, adapter_solc_version, run_solc
from tools.adapters.table import STRICT
from tools.build_adapters import HASHES, basic_hashes, generate_basic

SOLC = ADAPTER_PROJECT / "node_modules" / "solc"


def stale(files):
    return [path.name for path, text in files.items() if path.read_text() != text]


def test_the_basic_adapters_were_built_from_their_current_sources():
    assert changed_since(HASHES, basic_hashes()) == [], "run python -m tools.build_adapters"


@pytest.mark.release
def test_compiling_the_basic_adapters_again_gives_the_same_files():
    require_installed("solc", SOLC)
    assert stale(generate_basic()) == [], "run python -m tools.build_adapters"


@pytest.mark.parametrize("standard", STRICT)
def test_a_strict_adapter_was_built_from_its_current_sources(standard, monkeypatch):
    remedy = f"run python -m tools.build_adapters {standard}"
    monkeypatch.setattr(strict, "compile_contracts", lambda paths, _: pytest.fail(f"{paths[0]} or an import has changed: {remedy}"))
    assert stale(strict.generate_strict(standard)) == [], remedy


@pytest.mark.release
@pytest.mark.parametrize("standard", STRICT)
def test_compiling_a_strict_adapter_again_gives_the_same_files(standard):
    require_installed("solc", SOLC)
    assert stale(strict.generate_strict(standard, reuses=False)) == [], "run python -m tools.build_adapters"


def test_the_adapters_are_compiled_by_their_own_solc():
    require_installed("solc", SOLC)
    output = run_solc({"A.sol": "contract A {}"}, {"outputSelection": {"*": {"*": ["metadata"]}}})
    assert json.loads(output["A.sol"]["A"]["metadata"])["compiler"]["version"].startswith(f"{adapter_solc_version()}+")


def test_a_missing_solc_is_not_replaced_by_another(tmp_path):
    with pytest.raises(SystemExit, match="run `make npm-clients`"):
        run_solc({"A.sol": "contract A {}"}, {}, tmp_path)


def test_every_standard_has_an_adapter_that_fits_the_size_limit():
    assert tuple(ADAPTER_NAMES) == STANDARDS
    assert len({each.name for each in kit_contracts()}) == len(kit_contracts()), "the explorer finds ABIs by name"
    assert [each.name for each in kit_contracts() if len(each.runtime_code) > CODE_BYTES_MAX] == []


def test_both_strict_mailboxes_create_the_same_satellites():
    """The tools know only one set of them."""
    first, second = (json.loads((KIT / "compiled" / f"{name}Mailbox.json").read_text()) for name in ("StrictHyperlane", "RelayerGas"))
    assert first["satellites"] == second["satellites"]


def test_the_directory_keeps_its_address():
    """Tools find the adapters of a stored network only through it."""
    assert directory_address() == "0xaa8bc658143075e0f03837c3cf17907da237cb27"


def test_the_adapters_keep_their_code():
    """Tools recognize an adapter by its code. If one changes, they must still know the code that stored networks have."""
    assert [default_address(build.contract) for build in adapter_builds()] == [
        "0xfa5da88ee1b39774b363561992df21096dc995b9",
        "0x78f1c61f54f80613c64c2afa211b8a7ed736a608",
        "0x338436a706ead29c5e194b9140d97acf27691788",
        "0x987e1fcdd919e0c07fbaa1901edcee3ed910b0e3",
        "0xfa15572acf2bf636821c66a5d557607e58f394f7",
        "0xccc9ec0b5e05cea5e0bd13c3cbb243725d76e7c9",
        "0x02795131e3314963bb5b67f2a6aee681323917ce",
    ]
