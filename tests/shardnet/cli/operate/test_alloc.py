"""`up` and `genesis` with --alloc."""

import json

import pytest

from node.hosting.genesis import load_genesis
from primitives.dev_accounts import COIN, FAUCET_ACCOUNT, FAUCET_COINS, TEST_ACCOUNTS
from shardnet.cli.compose.privacy import is_public
from shardnet.cluster.accounts.stored import own_accounts
from tests.shardnet.cli.operate.test_keep import files
from tests.shardnet.cli.operate.test_keep import start as start
from tests.shardnet.cli.operate.test_own_accounts import SMALL
from tests.shardnet.cli.operate.test_own_accounts import layout as layout
from tests.shardnet.cli.test_commands import run
from tests.shardnet.cluster.accounts.test_alloc_file import ACCOUNT, ADDRESS, CODE, FIELDS


@pytest.fixture
def alloc(tmp_path):
    """Write an accounts file, and return the option that names it."""

    def write(listed):
        path = tmp_path / "alloc.json"
        path.write_text(json.dumps(listed))
        return "--alloc", str(path)

    return write


def accounts(layout):
    return load_genesis(layout.genesis).accounts


def test_network_resumes_only_with_the_same_accounts_or_no_file(start, layout, alloc, capsys):
    assert start(*SMALL, *alloc({ADDRESS: FIELDS})) == 0
    assert ACCOUNT in accounts(layout)
    assert own_accounts(layout) is None
    before = files(layout.folder)
    assert start() == start(*alloc({"accounts": {ADDRESS: FIELDS | {"nonce": "0x11"}}})) == 0
    for other in ({}, {ADDRESS: FIELDS | {"storage": {}}}):
        assert start(*alloc(other)) == 2
        assert "leave --alloc out" in capsys.readouterr().err
    assert files(layout.folder) == before


def test_fresh_network_keeps_the_accounts_until_others_are_given(start, layout, alloc):
    assert start(*SMALL, *alloc({ADDRESS: FIELDS})) == start("--fresh", "--yes") == 0
    assert ACCOUNT in accounts(layout)
    assert start("--fresh", "--yes", *alloc({})) == start("--fresh", "--yes") == 0
    assert ACCOUNT not in accounts(layout)


@pytest.mark.parametrize("listed", [{ADDRESS: {"balance": 2**95 - 1}}, {FAUCET_ACCOUNT.address: {"code": CODE}}, []])
def test_bad_file_deletes_nothing(start, layout, alloc, listed, capsys):
    assert start(*SMALL) == 0
    before = files(layout.folder)
    assert start("--fresh", "--yes", *alloc(listed)) == 2
    assert "option --alloc" in capsys.readouterr().err
    assert files(layout.folder) == before


def test_funded_accounts_get_the_files_nonces_and_stay_usable(layout, alloc):
    listed = {
        TEST_ACCOUNTS[0].address: {"nonce": 3, "balance": 0},
        TEST_ACCOUNTS[1].address: {"balance": 5},
        FAUCET_ACCOUNT.address: {"nonce": 2, "balance": 5},
    }
    assert run("genesis", "--out", layout.folder, *SMALL, *alloc(listed)) == 0
    found = [(each.nonce, each.balance) for each in accounts(layout)]
    assert (found[0], found[1], found[10]) == ((3, 10_000 * COIN), (0, 5), (2, FAUCET_COINS * COIN))


def test_private_network_omits_public_keys_and_recovers_its_accounts(start, layout, alloc, tmp_path, capsys):
    (tmp_path / "team.txt").write_text("0x" + "c5" * 20)
    rich = {address: {"balance": COIN} for address in (TEST_ACCOUNTS[0].address, FAUCET_ACCOUNT.address, "0x" + "c6" * 20)}
    options = ("--funded-accounts", tmp_path / "team.txt", *alloc({ADDRESS: FIELDS} | rich))
    assert start(*SMALL, *options) == 0
    assert "omits 2 accounts" in capsys.readouterr().err
    assert ACCOUNT in accounts(layout)
    assert not is_public(layout)
    own = own_accounts(layout)
    layout.accounts.unlink()
    assert start("--mnemonic", own.mnemonic, *options) == 0
    assert own_accounts(layout) == own


def test_manifests_hold_the_accounts_or_blame_the_file(tmp_path, alloc, capsys):
    assert run("genesis", "--kubernetes", tmp_path / "small", *SMALL, *alloc({ADDRESS: FIELDS})) == 0
    assert CODE in (tmp_path / "small/network.yaml").read_text()
    large = {str(digit) * 40: {"code": "0x" + "00" * 65_536} for digit in range(1, 9)}
    assert run("genesis", "--kubernetes", tmp_path / "large", *SMALL, *alloc(large)) == 2
    assert "option --alloc" in capsys.readouterr().err
    assert not (tmp_path / "large").exists()
