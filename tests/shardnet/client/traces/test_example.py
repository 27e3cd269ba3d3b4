"""The commands know the README's ticket shop in any folder, but use its ABI last, and not for signatures or JSON."""

import json
import re
from pathlib import Path

import pytest

from shardnet.client.abis import Contract
from shardnet.client.abis.files import read_file
from shardnet.client.abis.verified import VerifiedAbis
from tests.shardnet.cli.test_commands import Captured, run
from tests.shardnet.client.test_decoding import clone_of
from tests.shardnet.client.traces.network import REVERTER, SHOP, TICKETS_FILE, Network, buy
from tests.shardnet.client.traces.test_by_name import SEND, Command

BUY = (*SEND, SHOP, "--value", 2.01, "buy", 2)


@pytest.fixture
def command(network: Network, capsys: Captured, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Command:
    monkeypatch.chdir(tmp_path)

    def run_command(name: str, *words: object, code: int = 0) -> tuple[str, str]:
        found = run(name, "--rpc", network.url, *words)
        printed = capsys.readouterr()
        assert found == code, printed
        return printed.out, printed.err

    return run_command


def test_purchases_of_the_readme_need_no_abi(command: Command) -> None:
    out, err = command(*BUY, "--trace")
    assert ("Tickets.buy{value: 2.01}(2)" in out, "event Sold(" in out, err) == (True, True, "")
    assert command("call", SHOP, "--shard", 1, "sold") == ("2\n", "")
    assert json.loads(command("call", SHOP, "--shard", 1, "sold", "--json")[0])["values"][0]["value"] == "2"
    for option in ("--dry-run", "--trace"):
        assert "✗ reverted: SoldOut(2, 1)" in command(*BUY, option, code=1)[0]


def test_text_tree_is_the_same_as_with_the_artifact(network: Network, command: Command) -> None:
    for name in (network.send(buy(2)), network.send(buy(2))):
        assert command("trace", name) == command("trace", name, "--abi", TICKETS_FILE)


def test_mistakes_in_a_call_by_name_are_explained(command: Command) -> None:
    assert "Tickets has no function sol: did you mean 'sold()'?" in command("call", SHOP, "sol", code=2)[1]
    assert "sold() only reads" in command(*SEND, SHOP, "sold", code=2)[1]


@pytest.mark.parametrize("words", [("call",), SEND])
def test_errors_are_decoded_only_for_a_call_by_name(command: Command, words: tuple[object, ...]) -> None:
    def error(function: str, *options: object) -> str:
        return command(*words, SHOP, function, 0, 1, *options, code=1)[1]

    undecoded = re.compile(r"reverted: 0x[0-9a-f]{8}")
    assert error("sell") == error("sell", "--abi", TICKETS_FILE)
    assert not undecoded.search(error("sell"))
    assert undecoded.search(error("sell(address,uint256)"))
    assert bool(undecoded.search(error("sell", "--json"))) == (words != SEND)


def test_signatures_and_json_trees_do_not_use_the_shop(network: Network, command: Command) -> None:
    assert command("call", SHOP, "SEATS()") == (f"0x{3:064x}\n", "")
    name = network.send(buy(2))
    trees = [command("trace", name, "--json"), *(command(*BUY, option, "--json", code=1) for option in ("--trace", "--dry-run"))]
    for out, _ in trees:
        assert not re.search("Tickets|SoldOut|Ordered", out)


def test_shop_applies_only_to_its_own_code_also_behind_a_proxy(network: Network, command: Command) -> None:
    assert "no artifact has the code at this address or a function sold" in command("call", REVERTER, "sold", code=2)[1]
    clone = "0x" + "c1" * 20
    network.shards[0].call("dev_setCode", clone, "0x" + clone_of(SHOP[2:]))
    assert command("call", clone, "SEATS") == ("3\n", "")


def test_artifacts_come_before_the_shop(network: Network, command: Command) -> None:
    Path("Mine.json").write_text(json.dumps(json.loads(TICKETS_FILE.read_text()) | {"contractName": "Mine"}))
    assert "Mine.buy{" in command("trace", network.send(buy(2)), "--abi", "Mine.json")[0]
    seats = {"type": "function", "name": "SEATS", "inputs": [], "outputs": [{"name": "", "type": "bytes32"}]}
    Path("Other.json").write_text(json.dumps([seats]))
    out, err = command("call", SHOP, "SEATS", "--abi", "Other.json")
    assert (out, "taken from Other" in err) == (f"0x{3:064x}\n", True)
    assert command("call", SHOP, "sold", "--abi", "Other.json") == ("0\n", "")


def test_verified_record_comes_before_the_shop(network: Network, command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    (shop,) = read_file(TICKETS_FILE)
    record = Contract("Shop", shop.abi, match="exact")
    monkeypatch.setattr(VerifiedAbis, "record_at", lambda _self, _shard, _address, code: record if shop.likeness(code) else None)
    assert command("call", SHOP, "SEATS") == ("3\n", "SEATS() is taken from verified:Shop\n")
    tree = command("trace", network.send(buy(2)))[0]
    assert ("verified:Shop@" in tree, "Tickets" in tree) == (True, False)
