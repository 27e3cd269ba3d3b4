"""`up` and `genesis` with --alloc."""

import gzip
import json
import re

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


@pytest.mark.parametrize(("count", "wei", "shards"), [(21, 10**9 * COIN, 2), (1, 2**249, 2), (3, 2**256 - 1, 32)])
def test_refusal_names_a_cap_with_which_huge_balances_fit(layout, alloc, capsys, count, wei, shards):
    rich = {f"0xa1{number:038x}": {"balance": hex(wei)} for number in range(count)}
    command = ("genesis", "--out", layout.folder, "--nodes", 1, "--shards", shards, *alloc(rich | {ADDRESS: FIELDS}))
    assert run(*command) == 2
    cap = int(re.search(r"set --cap-balances to (\d+) ", capsys.readouterr().err)[1])
    assert run(*command, "--cap-balances", 10 * cap) == 2
    assert run(*command, "--cap-balances", cap) == 0
    assert re.search(rf"lowers {count} balances? to {cap:,} coins\n", capsys.readouterr().err)
    assert [each.balance for each in accounts(layout) if "0x" + each.address.hex() in rich] == [cap * COIN] * count
    assert ACCOUNT in accounts(layout)


def test_cap_spares_the_networks_own_coins_and_lasts(start, layout, alloc, capsys):
    options = alloc({ADDRESS: {"balance": 2**200}, FAUCET_ACCOUNT.address: {"balance": 2**200}})
    assert start(*SMALL, *options, "--cap-balances", 5) == 0
    assert "lowers 2 balances to 5 coins" in capsys.readouterr().err
    created = accounts(layout)
    assert [created[index].balance // COIN for index in (0, 10, -1)] == [10_000, FAUCET_COINS, 5]
    assert start(*options, "--cap-balances", 5) == start() == start("--fresh", "--yes") == 0
    assert (accounts(layout), capsys.readouterr().err) == (created, "")
    assert start(*options) == start(*options, "--cap-balances", 6) == 2
    assert start("--fresh", "--yes", "--cap-balances", 4) == 0
    assert accounts(layout)[-1].balance == 4 * COIN


def test_cap_that_would_take_a_contracts_coins_is_rejected_and_deletes_nothing(start, layout, alloc, capsys):
    delegated = {"0x" + "c7" * 20: {"code": "0xef0100" + ADDRESS[2:], "balance": 2**200}}
    options = alloc({ADDRESS: FIELDS | {"balance": 5 * COIN}} | delegated)
    assert start(*SMALL, *options, "--cap-balances", 5) == 0
    before = files(layout.folder)
    assert start("--fresh", "--yes", *options, "--cap-balances", 4) == 2
    assert f"from contract {ADDRESS.lower()}: raise the cap" in capsys.readouterr().err
    assert files(layout.folder) == before


def test_huge_genesis_file_in_funded_accounts_is_referred_to_the_cap(layout, alloc, capsys):
    _, path = alloc({"alloc": {ADDRESS: {"balance": hex(2**249)}}})
    assert run("genesis", "--out", layout.folder, "--funded-accounts", path) == 2
    assert "use --alloc with --cap-balances" in capsys.readouterr().err


def test_cap_without_a_file_is_pointed_out(start, capsys):
    assert start(*SMALL, "--cap-balances", 5) == 0
    assert "no effect without --alloc" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("fields", "is_warned"),
    [
        ({"best_block_number": 200, "block": None}, True),
        ({"best_block_number": "0xc8"}, True),
        ({"block": {"number": "0xc8", "timestamp": "0x1"}}, True),
        ({"number": "200"}, True),
        ({"best_block_number": 0, "number": "0x0"}, False),
        ({"best_block_number": "soon", "block": []}, False),
        ({"best_block_number": 200, "accounts": {ADDRESS: {"balance": 1}}}, False),
    ],
)
def test_contracts_from_a_later_block_get_a_warning(layout, tmp_path, capsys, fields, is_warned):
    (tmp_path / "dump").write_text(gzip.compress(json.dumps({"accounts": {ADDRESS: FIELDS}} | fields).encode()).hex())
    assert run("genesis", "--out", layout.folder, "--nodes", 1, "--alloc", tmp_path / "dump") == 0
    assert re.findall(r"from block (\d+)", capsys.readouterr().err) == ["200"] * is_warned


def test_manifests_hold_the_accounts_or_blame_the_file(tmp_path, alloc, capsys):
    assert run("genesis", "--kubernetes", tmp_path / "small", *SMALL, *alloc({ADDRESS: FIELDS})) == 0
    assert CODE in (tmp_path / "small/network.yaml").read_text()
    large = {str(digit) * 40: {"code": "0x" + "00" * 65_536} for digit in range(1, 9)}
    assert run("genesis", "--kubernetes", tmp_path / "large", *SMALL, *alloc(large)) == 2
    assert "option --alloc" in capsys.readouterr().err
    assert not (tmp_path / "large").exists()
