"""`placement apply` refuses to move a contract away from tokens that cannot follow it. All tests share one `shardnet dev`."""

from collections.abc import Iterator

import pytest

from primitives.hashing import keccak256
from shardnet.apps.placement.holdings import require_no_stranded_tokens
from tests.shardnet.apps.placement.test_dependencies import OWNED, deploy, put, returning
from tests.shardnet.cli.test_commands import Captured, run
from tests.shardnet.dev.support import Dev, running

TOKEN = "0x" + "c0" * 20
EVENTS = {"Transfer(address,address,uint256)": "5f", "Deposit(address,uint256)": ""}
"""Events that credit an account, each with code that pushes the topics before that account."""


@pytest.fixture(scope="module")
def dev() -> Iterator[Dev]:
    with running() as found:
        yield found


def plain_token(balance: int) -> str:
    """Return code whose `balanceOf` returns `balance`. All else is an invalid instruction, as in early Solidity."""
    return f"5f3560e01c6370a0823114600f57fe5b{returning(balance)}"


def holder(dev: Dev, here: str, there: str = "", event: str = next(iter(EVENTS))) -> str:
    """Deploy a contract that has received `TOKEN`, whose code is `here` on shard 0 and `there` on shard 1."""
    contract = deploy(dev, OWNED)
    put(dev, TOKEN, f"73{contract[2:]}{EVENTS[event]}7f{keccak256(event.encode()).hex()}60205fa{2 + len(EVENTS[event]) // 2}")
    dev.send(bytes.fromhex(TOKEN[2:]), 0, b"")
    put(dev, TOKEN, here)
    put(dev, TOKEN, there, shard=1)
    return contract


@pytest.mark.parametrize("event", EVENTS)
@pytest.mark.parametrize(("here", "there"), [(plain_token(1), plain_token(0)), (returning(1), "")], ids=["ordinary", "not on the target"])
def test_nothing_is_sent_if_a_token_would_be_stranded(dev: Dev, capsys: Captured, here: str, there: str, event: str) -> None:
    contract = holder(dev, here, there, event)
    heights = dev.heights()
    assert run("placement", "apply", "--move", f"{contract}=1", "--from", 0, "--only-assets", "--rpc", dev.url) == 1
    assert f"{contract} holds token {TOKEN}, which cannot follow it to shard 1" in capsys.readouterr().err
    assert dev.heights() == heights


def test_allow_loss_leaves_the_token_behind(dev: Dev) -> None:
    contract = holder(dev, plain_token(1))
    assert run("placement", "apply", "--move", f"{contract}=1", "--from", 0, "--epochs", 0, "--allow-loss", "--rpc", dev.url) == 0
    assert dev("eth_getCode", contract, "latest", shard=1) == "0x" + OWNED


@pytest.mark.parametrize(
    ("here", "there", "others"),
    [(plain_token(0), "", []), (returning(1), returning(0), []), (plain_token(1), "", [TOKEN])],
    ids=["withdrawn", "cross-shard", "moves along"],
)
def test_token_that_is_not_lost_does_not_stop_the_move(dev: Dev, here: str, there: str, others: list[str]) -> None:
    require_no_stranded_tokens(dev.client, [holder(dev, here, there), *others], 0, 1)
