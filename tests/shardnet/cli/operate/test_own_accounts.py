"""`up` and `genesis` with their own mnemonic and funded accounts, and the commands that name test accounts on such a network."""

import base64
import json
import shutil
import tomllib

import pytest
import yaml

from node.config import load_config
from primitives.dev_accounts import COIN, FAUCET_ACCOUNT, TEST_ACCOUNTS, TEST_MNEMONIC
from primitives.errors import InvalidConfig
from shardnet.cli.accounts.send import send
from shardnet.cli.operate.display import describe, print_addresses
from shardnet.cluster.accounts.choosing import accounts_of
from shardnet.cluster.accounts.funding import read_funding
from shardnet.cluster.accounts.stored import own_accounts
from shardnet.cluster.layout import Layout, require_options
from tests.shardnet.cli.operate.test_keep import files
from tests.shardnet.cli.operate.test_keep import start as start
from tests.shardnet.cli.test_commands import run

PHRASE = "zoo " * 11 + "wrong"
FIRST = "0xfc2077ca7f403cbeca41b1b0f62d91b5ea631b5e"
"""The phrase's first account, from the published BIP-44 vectors."""
OWN = accounts_of(PHRASE)
SECRETS = ("zoo zoo", *(account.key[2:] for account in OWN.by_name.values()))
FRIEND = "0x" + "c4" * 20
SMALL = ("--nodes", 2, "--shards", 1)


@pytest.fixture
def layout(tmp_path):
    return Layout(tmp_path / "net")


@pytest.fixture
def team(tmp_path):
    path = tmp_path / "team.txt"
    path.write_text(f"# the team\n\n{FRIEND}, 2.5  # Fay\r\n0x{'C5' * 20}\n")
    return path


def balances(layout):
    return {each["address"]: int(each["balance"]) for each in json.loads(layout.genesis.read_text())["accounts"] if each["balance"] != "0"}


def holders(folder, secrets=SECRETS):
    """Return the mode of each file below `folder` that contains a secret."""
    found = (path for path, content in files(folder).items() if any(secret.encode() in content for secret in secrets))
    return {path.relative_to(folder).as_posix(): path.stat().st_mode & 0o777 for path in found}


def sender_and_receiver(*words):
    parsed = send.make_context("send", ["--from", "0", "--to", "faucet", *map(str, words)]).params
    return parsed["key"], parsed["to"]


def test_default_network_funds_the_public_accounts_and_has_no_new_files_or_keys(start, layout):
    assert start(*SMALL) == 0
    expected = [*((each.address.lower(), 10_000 * COIN) for each in TEST_ACCOUNTS), (FAUCET_ACCOUNT.address.lower(), 10**9 * COIN)]
    assert list(balances(layout).items()) == expected
    assert not layout.accounts.exists()
    assert not any(word in path.read_text() for word in ("faucet", "origin") for path in (layout.network, layout.config(0)))


def test_only_own_accounts_have_coins_and_their_secrets_stay_in_private_files(start, layout, team, tmp_path, capsys):
    (tmp_path / "phrase").write_text(PHRASE + "\n")
    assert start(*SMALL, "--mnemonic", f"@{tmp_path}/phrase", "--funded-accounts", team) == 0
    funded = balances(layout)
    assert funded.keys() == {FRIEND, "0x" + "c5" * 20, *(account.address.lower() for account in OWN.by_name.values())}
    assert (funded[FIRST], funded[FRIEND], funded["0x" + "c5" * 20]) == (10_000 * COIN, 25 * COIN // 10, 10_000 * COIN)
    assert holders(layout.folder) == dict.fromkeys(("test-accounts.json", "node-0/faucet.key", "node-1/faucet.key"), 0o600)
    print_addresses(layout, require_options(layout))
    shown = "".join(capsys.readouterr()) + json.dumps(describe(layout, require_options(layout)))
    assert OWN.numbered[0].address in shown
    assert not any(word in shown for word in (*SECRETS, TEST_ACCOUNTS[0].address))
    assert sender_and_receiver("--data-dir", layout.folder) == (OWN.numbered[0].key, OWN.faucet.address.lower())


def test_funded_accounts_alone_get_a_random_mnemonic_which_survives_fresh(start, layout, team):
    assert start(*SMALL, "--funded-accounts", team) == 0
    before = balances(layout)
    assert not before.keys() & {account.address.lower() for account in (*TEST_ACCOUNTS, FAUCET_ACCOUNT)}
    assert (start("--funded-accounts", team), start("--fresh", "--yes"), balances(layout)) == (0, 0, before)


def test_lost_secrets_are_restored_and_never_replaced_by_public_ones(start, layout, team, capsys):
    assert start(*SMALL, "--mnemonic", PHRASE, "--funded-accounts", team) == 0
    before = own_accounts(layout)
    layout.accounts.unlink()
    assert (start("--fresh", "--yes"), start()) == (2, 0)
    assert "give --mnemonic once" in capsys.readouterr().err
    layout.faucet_key(1).unlink()
    layout.config(1).unlink()
    assert (start("--mnemonic", PHRASE), own_accounts(layout)) == (0, before)
    assert load_config(layout.config(1), {}).faucet_key.read_text().strip() == OWN.faucet.key


def test_bad_options_change_nothing_and_quote_no_secret(start, layout, team, capsys):
    assert start(*SMALL) == 0
    before = files(layout.folder)
    huge = team.with_name("huge.txt")
    huge.write_text(f"{FRIEND} 39000000000")
    for words in (
        ("--mnemonic", PHRASE),
        ("--funded-accounts", team),
        ("--fresh", "--yes", "--mnemonic", "abandon " * 12),
        ("--fresh", "--yes", "--mnemonic", ""),
        ("--fresh", "--yes", "--mnemonic", f"@{PHRASE}"),
        ("--fresh", "--yes", "--mnemonic", TEST_MNEMONIC),
        ("--fresh", "--yes", "--mnemonic", "\uff54" + TEST_MNEMONIC[1:]),
        ("--fresh", "--yes", "--mnemonic", "abandon " * 11 + "about"),
        ("--fresh", "--yes", "--funded-accounts", huge),
    ):
        assert start(*words) == 2
        [line] = capsys.readouterr().err.splitlines()
        assert not any(words in line for words in ("abandon", "zoo zoo"))
    assert files(layout.folder) == before


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("# nobody", "lists 0 accounts"),
        (OWN.faucet.key, "line 1 .* is malformed"),
        (f"{FRIEND} -1", "is malformed"),
        (f"{FRIEND}\n{FRIEND} 1", "line 2 .* is already in line 1"),
        ("0xC4" + FRIEND[4:], "wrong case"),
        (FAUCET_ACCOUNT.address, "has a publicly known key"),
        ("0x" + "5a01".rjust(40, "0"), "reserved"),
    ],
)
def test_bad_funding_file_is_rejected(team, text, problem):
    team.write_text(text)
    with pytest.raises(InvalidConfig, match=problem) as raised:
        read_funding(team)
    assert OWN.faucet.key[2:] not in str(raised.value)


def test_other_machines_get_addresses_and_take_keys_from_the_variable(layout, monkeypatch, capsys):
    assert run("genesis", "--out", layout.folder, "--hosts", "a,b", "--mnemonic", PHRASE, "--no-faucet") == 0
    assert holders(layout.folder) == {"test-accounts.json": 0o600}
    machine = layout.hosts / "b"
    assert run("send", "--from", 0, "--to", 1, "--data-dir", machine) == 2
    assert "set SHARDNET_MNEMONIC" in capsys.readouterr().err
    monkeypatch.setenv("SHARDNET_MNEMONIC", PHRASE)
    assert sender_and_receiver("--data-dir", machine)[0] == OWN.numbered[0].key
    assert sender_and_receiver("--rpc", "http://unused.invalid", "--data-dir", layout.hosts)[0] == OWN.numbered[0].key


def test_public_network_ignores_the_variable_and_a_former_networks_file(start, layout, tmp_path, monkeypatch):
    assert start(*SMALL) == 0
    assert run("genesis", "--out", tmp_path / "former", "--nodes", 1, "--mnemonic", PHRASE) == 0
    shutil.copy(Layout(tmp_path / "former").accounts, layout.folder)
    monkeypatch.setenv("SHARDNET_MNEMONIC", PHRASE)
    assert sender_and_receiver("--data-dir", layout.folder)[0] == TEST_ACCOUNTS[0].key


def test_pods_get_only_the_faucets_key(tmp_path):
    assert run("genesis", "--kubernetes", tmp_path, *SMALL, "--mnemonic", PHRASE) == 0
    assert holders(tmp_path) == {"accounts/test-accounts.json": 0o600}
    objects = {each["kind"]: each for each in yaml.safe_load_all((tmp_path / "network.yaml").read_text())}
    path = tomllib.loads(objects["ConfigMap"]["data"]["shardnet-1.toml"])["faucet_key"]
    [container] = objects["StatefulSet"]["spec"]["template"]["spec"]["containers"]
    [name] = [mount["subPathExpr"] for mount in container["volumeMounts"] if mount["mountPath"] == path]
    secret = yaml.safe_load((tmp_path / "keys.yaml").read_text())["data"][name.replace("$(POD_NAME)", "shardnet-1")]
    assert base64.b64decode(secret).decode().strip() == OWN.faucet.key
