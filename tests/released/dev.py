"""The output of `shardnet dev`, and the results of the methods that ordinary nodes reject."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from tests.released import dialects
from tests.released.devnet import command
from tests.released.shapes import shape_of
from tests.released.story import BOB
from tests.shardnet.dev.support import SENDER, Dev, running, running_anvil

TRANSFER = {"from": SENDER, "to": BOB, "value": "0x1"}
CLONE = "0x" + "c1" * 20
CONTROLS: dict[str, tuple[Any, ...]] = {
    "eth_sendTransactionSync": (TRANSFER,),
    "eth_sendUnsignedTransaction": (TRANSFER,),
    "anvil_addBalance": (BOB, "0x1"),
    "anvil_mine_detailed": (None,),
    "evm_mine_detailed": ({"blocks": 2},),
    "anvil_rollback": (1,),
    "anvil_reorg": (1, [[TRANSFER, 0]]),
    "anvil_setTime": (2**32,),
    "anvil_setBlockTimestampInterval": (12,),
    "anvil_removeBlockTimestampInterval": (),
    "anvil_removePoolTransactions": (SENDER,),
    "anvil_dropAllTransactions": (),
    "anvil_setLoggingEnabled": (False,),
    "anvil_nodeInfo": (),
    "anvil_metadata": (),
    "hardhat_metadata": (),
}
"""The arguments of each control, in the order of the calls."""


def describe() -> dict[str, Any]:
    """Start `dev` and `shardnet-anvil`. Return everything that is recorded from them, keyed by file name."""
    with running() as dev, running_anvil() as anvil_url:
        return {"dialects": dialects.describe(dev.url, anvil_url), "dev": _controls(dev)}


def _controls(dev: Dev) -> dict[str, Any]:
    """Return the fields of the first line of output, the names of the methods, and the fields of their results."""
    methods = sorted(method["name"] for method in dev("rpc.discover")["methods"])
    results = dict(_hold_message(dev))
    results |= {method: dev(method, *params) for method, params in CONTROLS.items()}
    results |= {"dev_failMessage": _fail_message(dev), "shard_getImplementations": _implementations(dev)}
    shapes = {method: shape_of([result], method) for method, result in results.items()}
    return {"first line": shape_of([dev.info]), "methods": methods, "results": shapes}


def _hold_message(dev: Dev) -> Iterator[tuple[str, Any]]:
    """Hold a message, inspect it and deliver it. Yield each method with its result."""
    yield "dev_holdMessages", dev("dev_holdMessages", True)
    sent = dev.send_across()
    yield "dev_settle", dev("dev_settle")
    yield "dev_heldMessages", dev("dev_heldMessages")
    yield "shard_getCrossShardTransaction", dev("shard_getCrossShardTransaction", sent)
    yield "dev_deliverMessage", dev("dev_deliverMessage", 0, 1)
    dev("dev_holdMessages", False)


def _fail_message(dev: Dev) -> Any:
    """Hold a call to another shard, and skip it. Return the result of `dev_failMessage`."""
    dev("dev_holdMessages", True)
    sent = command("send", "--from", "0", "--to", BOB, "--to-shard", "1", "--gas", "80000", "--rpc", dev.url)
    assert sent.code == 0, sent.lines
    result = dev("dev_failMessage", 0, 1, "skip")
    dev("dev_holdMessages", False)
    return result


def _implementations(dev: Dev) -> Any:
    """Install an ERC-1167 clone of a contract. Return the result of `shard_getImplementations` for it."""
    dev("anvil_setCode", BOB, "0x00")
    dev("anvil_setCode", CLONE, f"0x363d3d373d3d3d363d73{BOB[2:]}5af43d82803e903d91602b57fd5bf3")
    return dev("shard_getImplementations", CLONE, "latest")
