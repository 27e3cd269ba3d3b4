"""The chapter on contracts: their revenue, the load that they cause, and their moves to another shard."""

from __future__ import annotations

from eth_utils import keccak

from tests.e2e.harness import wait_for
from tests.released.results.session import Session
from tests.released.results.staking import calldata

ORDERS = 12
"""The number of calls between two contracts, which is enough for the advice to move one."""
PAID = keccak(text="Paid(bytes32,address,address,address,uint256)").hex()
PAYEE = f"6020355f52600160205230335f357f{PAID}60405fa400"
"""Runtime code that logs `Paid` with an amount of 1. Its calldata is the stream and the token."""
STAMPER = "435f5500"
"""Runtime code that stores the block number, which the advice to move it warns about."""


def tell(session: Session) -> None:
    token = session.run("token", "deploy", "--from", "0", "--supply", "100")["address"]
    _earn(session, token)
    shop = session.deploy(STAMPER, shard=1)
    _measure(session, shop)
    _refer(session, shop)
    _move(session, token)


def order(session: Session, shop: str) -> str:
    """Deploy a contract on shard 0 that calls `shop` on shard 1 often. Return the hash of the last of those transactions."""
    orders = session.deploy_example("callback/orders")
    buy = bytes.fromhex(calldata("buy(uint256)", 1)[2:])
    data = calldata("order(uint32,address,uint64,bytes)", 1, shop, 200_000, buy)
    *_, last = [session.send(to=orders, data=data, value=10**16, gas=500_000)["transactionHash"] for _ in range(ORDERS)]
    session.wait_until_final(last)
    return last


def _earn(session: Session, token: str) -> None:
    payee = session.deploy(PAYEE)
    session.end_epoch()
    session.send(to=payee, data="0x" + b"royalty".hex().ljust(128, "0"))
    session.send(to=payee, data="0x" + "ff" * 32 + token[2:].zfill(64))
    wait_for("finalized payments", lambda: len(session.call("shard_getRevenue")["streams"]) == 2)
    session.log("shard_getRevenue")


def _measure(session: Session, shop: str) -> None:
    order(session, shop)
    for name in ("shard_getLoad", "shard_getAffinity", "shard_advisePlacement"):
        session.log(name)
    session.log("shard_chooseShard", session.account, [shop])
    session.log("shard_getRecordedLoad", "0x0")
    session.log("shard_getRecordedLoad of one block", "0x1", "0x1")


def _refer(session: Session, shop: str) -> None:
    """Deploy a clone of the shop, and a contract that only has its address."""
    clone = session.deploy(f"363d3d373d3d3d363d73{shop[2:]}5af43d82803e903d91602b57fd5bf3", shard=1)
    session.deploy(f"73{shop[2:]}00", shard=1)
    session.log("shard_getImplementations", clone, "latest", shard=1)
    session.log("shard_findUsers", [shop], shard=1)


def _move(session: Session, token: str) -> None:
    shop = session.deploy_example("moving/shop")
    session.send(to=token, data=calldata("transfer(address,uint256)", shop, 1))
    built = session.log("shard_buildMove", [shop], [token], "0x1")
    session.send_built(built["invitations"][0]["transaction"])
    move = _leave(session, built)
    for step in ("follow", "open"):
        wait_for(step, lambda step=step: [each["step"] for each in session.call("shard_getMove", move)["next"]] == [step])
        session.send_built(session.log(f"shard_getMove before {step}", move)["next"][0])
    wait_for("end of the move", lambda: session.call("shard_getMove", move)["state"] == "opened")
    session.log("shard_getMove that is complete", move)
    session.log("shard_locate", shop)

    uninvited = session.deploy_example("moving/shop")
    move = _leave(session, session.call("shard_buildMove", [uninvited], [], "0x1"))
    wait_for("cancellation", lambda: session.call("shard_getMove", move)["state"] == "cancelled")
    session.log("shard_getMove that was cancelled", move)


def _leave(session: Session, built: dict) -> str:
    """Request a move from shard 0, and let the contract leave as soon as it may. Return the id of the move."""
    move = session.send_built(built["request"])["logs"][-1]["topics"][1]
    [leave] = session.log("shard_getMove before leave", move)["next"]
    session.call("dev_mine", hex(int(leave["fromBlock"], 16) - int(session.call("eth_blockNumber"), 16)))
    session.send_built(leave)
    return move
