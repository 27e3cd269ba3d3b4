"""If a token's address holds different tokens, `token send` sends nothing, and `token balance` warns."""

import json
from typing import Any

import pytest

from node.rpc.errors import BUSY
from primitives.hashing import keccak256
from shardnet.client.rpc import CallRefused, ShardClient
from tests.shardnet.cli.test_commands import run
from tests.shardnet.tokens.world import World

pytestmark = [pytest.mark.long, pytest.mark.e2e]

GOLD = ("Gold", "GLD", 18)
SEND = ("--from", "5", "--to", "1", "--to-shard", "2", "--amount", "1")


def create_copies(world: World, *arguments: tuple[str, str, int]) -> str:
    """Create one token per shard by a plain transaction, and return their common address."""
    sender = world.network.accounts[5]
    (address,) = {world.network.create("Unguarded", each, shard=shard, sender=sender).address for shard, each in enumerate(arguments)}
    return address


def warnings_of(world: World, capsys: pytest.CaptureFixture[str], *words: str) -> list[str]:
    """Run a `token` command, which must succeed with only JSON on stdout. Return the lines of stderr."""
    capsys.readouterr()
    assert run("token", *words, "--json", "--rpc", world.network.url) == 0
    output, errors = capsys.readouterr()
    assert [json.loads(line) for line in output.splitlines()]
    assert "warning" not in output
    return errors.splitlines()


@pytest.mark.parametrize(
    ("other", "difference"),
    [
        (("Lead", "GLD", 18), 'name "Gold" and "Lead"'),
        (("Gold", "PB", 6), 'symbol "GLD" and "PB"; decimals 18 and 6'),
        (("", "GLD", 18), 'name "Gold" and not reported'),
        (("\x1b[2J\n" + "x" * 100, "GLD", 18), f'name "Gold" and " [2J {"x" * 35}…"'),
    ],
    ids=["name", "symbol and decimals", "failing getter", "long name with control characters"],
)
def test_both_commands_name_the_difference(
    world: World, capsys: pytest.CaptureFixture[str], other: tuple[str, str, int], difference: str
) -> None:
    address = create_copies(world, GOLD, GOLD, other)
    problem = f"{address} holds different tokens on shards 0 and 2 ({difference})".lower()
    (warning,) = warnings_of(world, capsys, "balance", address, "1")
    assert warning.lower().startswith(f"warning: {problem}")
    assert run("token", "send", address, *SEND, "--rpc", world.network.url) == 1
    assert capsys.readouterr().err.lower().startswith(f"error: {problem}")
    assert world.network.contract_at("Unguarded", address).on[2].read.balanceOf(world.network.accounts[1]) == 0


@pytest.mark.parametrize("name", ["Gold", ""], ids=["with a name", "without a name"])
def test_equal_copies_get_no_warning(world: World, capsys: pytest.CaptureFixture[str], name: str) -> None:
    address = create_copies(world, *[(name, "GLD", 18)] * 3)
    assert warnings_of(world, capsys, "send", address, *SEND) == warnings_of(world, capsys, "balance", address, "1") == []


def test_refused_comparison_does_not_fail_the_command(
    world: World, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    call = ShardClient.call

    def refuse_name(self: ShardClient, method: str, *arguments: Any) -> Any:
        if method == "eth_call" and arguments[0]["data"] == "0x" + keccak256(b"name()")[:4].hex():
            raise CallRefused(method, BUSY, "busy")
        return call(self, method, *arguments)

    monkeypatch.setattr(ShardClient, "call", refuse_name)
    (warning,) = warnings_of(world, capsys, "balance", world.token.address, "1")
    assert "could not be compared" in warning
