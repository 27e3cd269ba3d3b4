"""The chapter on messages and transactions: those that wait, fail, are simulated or are dropped."""

from __future__ import annotations

from tests.released.results.session import Session
from tests.released.story import BOB, GWEI, SAFE, WORD, reverting

PAGE = 64
"""The number of messages in a full page of `shard_getPendingReceipts`."""
FORWARDER = "3415601457365f5f375f5f365f34615a015af1005b"
"""Runtime code that passes a call with a value on to Outbox. A call without a value, such as a callback, runs the code that follows."""


def tell(session: Session) -> None:
    _succeed(session)
    _fail(session)
    _drop(session)
    if session.is_dev:
        _wait(session)


def _build_call(session: Session, to: str, *callback_gas: str) -> dict[str, str]:
    arguments = ("0x0", "0x1", to, "0x5", WORD, hex(200_000), session.account, *callback_gas)
    return session.log("shard_buildCall", *arguments)


def _simulate(session: Session, situation: str, built: dict[str, str]) -> None:
    call = {"from": session.account} | {name: built[name] for name in ("to", "data", "value")}
    session.log(f"shard_simulateTransaction {situation}", call)


def _follow(session: Session, situation: str, built: dict[str, str]) -> str:
    """Simulate a transaction, send it, and log its final status. Return its hash."""
    _simulate(session, situation, built)
    hash = session.send_built(built)["transactionHash"]
    session.wait_until_final(hash)
    session.log(f"shard_getCrossShardTransaction {situation}", hash)
    session.log(f"shard_getOutcome {situation}", hash)
    return hash


def _succeed(session: Session) -> None:
    transfer = _follow(session, "of a transfer", session.log("shard_buildTransfer", "0x0", "0x1", BOB, "0x64"))
    session.log("shard_getReceiptProof", transfer)
    safe = session.send(1, data=SAFE)["contractAddress"]
    _follow(session, "of a call with a callback", _build_call(session, safe, hex(50_000)))


def _fail(session: Session) -> None:
    refuse = reverting("closed")[2:]
    callee = session.deploy(refuse, shard=1)
    _follow(session, "of a call that reverts", _build_call(session, callee))
    caller = session.deploy(FORWARDER + refuse)
    built = session.call("shard_buildCall", "0x0", "0x1", BOB, "0x0", WORD, hex(200_000), session.account, hex(50_000))
    _follow(session, "of a callback that reverts", built | {"to": caller})
    _simulate(session, "of a transaction that reverts", {"to": caller, "data": "0x", "value": "0x0"})
    endless = session.deploy("5b5f56")
    starved = session.deploy(f"5f5f5f5f5f73{endless[2:]}5af1505f5ffd")
    call = {"from": session.account, "to": starved, "gas": hex(100_000)}
    session.log("shard_simulateTransaction of an inner call without enough gas", call)


def _drop(session: Session) -> None:
    """Replace a transaction that waits behind a nonce gap, and then drop its replacement."""
    first = session.submit(ahead=1, to=BOB)
    second = session.submit(ahead=1, to=BOB, maxFeePerGas=60 * GWEI, maxPriorityFeePerGas=2 * GWEI)
    session.log("shard_getDroppedTransaction that was replaced", first)
    session.call("dev_dropTransaction", second)
    session.log("shard_getDroppedTransaction that was dropped", second)


def _wait(session: Session) -> None:
    """Stop messages in the mempool and on their way. Only `dev` can do that at an exact step."""
    session.call("dev_holdMessages", True)
    session.call("evm_setAutomine", False)
    call = session.call("shard_buildCall", "0x0", "0x1", BOB, "0x0", WORD, hex(200_000), session.account, hex(50_000))
    transfer = session.call("shard_buildTransfer", "0x0", "0x1", BOB, "0x64")
    first, *_ = [
        session.submit(to=built["to"], data=built["data"], value=int(built["value"], 16), gas=300_000)
        for built in (call, *[transfer] * PAGE)
    ]
    session.log("shard_getCrossShardTransaction in the mempool", first)
    session.log("shard_getOutcome in the mempool", first)
    session.log("dev_mineRound")
    session.call("evm_setAutomine", True)
    session.call("dev_settle")
    session.log("shard_getCrossShardTransaction of a held call", first)
    session.log("shard_getPendingReceipts", "0x0", "0x1")
    session.log("shard_getSupply")
    session.call("dev_holdMessages", False)
    session.call("dev_settle")
