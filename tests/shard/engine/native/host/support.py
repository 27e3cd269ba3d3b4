"""A transaction that changes the state in every way, and so makes every request to the host."""

from eth_abi import encode

from primitives.hashing import keccak256
from shard.contracts import ACCOUNTS, MOVER, REPLAY
from shard.engine.state.accounts import Accounts
from shardnet.client.abis.console import CONSOLE
from tests.shard.engine.fast.both import Both

MOVING, FAILING, LAST, PAID = (bytes([byte]) * 20 for byte in (0xE1, 0xE2, 0xE3, 0xE4))
CLOSE = keccak256(b"close(address,uint32)")[:4] + encode(("address", "uint32"), (MOVING, 1))
"""The transaction's call data. It goes to the Mover's address, because only that may give this order."""


def call(to: bytes, value: int = 0, gas: str = "5a") -> str:
    """Return code that passes its memory's first 68 bytes on, and logs the gas that is left."""
    return f"5f5f60445f60{value:02x}73{to.hex()}{gas}f1" + "5a5f5fa2"


CHANGES = "".join(
    (
        "60015f55" + "60015f5d" + "365f5f37",  # SSTORE, TSTORE, and a copy of the call data
        call(MOVING) + call(FAILING, value=1) + call(PAID, value=1) + call(CONSOLE) + call((4).to_bytes(20)) + call(REPLAY),
        call(ACCOUNTS),  # The price of the move depends on the changed slots of MOVING.
        "6360015ff35f52" + "6004601c5ff050",  # a creation with one byte of code
        "6130ff5f52" + "6002601e6001f050",  # a creation that destroys itself
        "60014303405f5fa1",  # BLOCKHASH
        "303b5f5fa1",  # EXTCODESIZE
    )
)


def changing(last: str = "00") -> Both:
    """Return shards on which a call of `MOVER` makes all the changes, and then calls the code `last`."""
    both = Both({MOVING: "600160015560016002556001600355", FAILING: "60015f555f5ffd", LAST: last}, rules_version=3, gas_limit=2**40)
    for shard in both.shards:
        accounts = Accounts(shard.nodes, shard.root)
        accounts.set_code(MOVER, bytes.fromhex(CHANGES + call(LAST)))
        shard.root = accounts.commit(shard.nodes)
    return both
