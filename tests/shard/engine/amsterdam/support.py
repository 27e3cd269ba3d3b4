"""Hand-written blocks under Amsterdam, which run on both engines."""

from typing import NamedTuple

import rlp

from primitives.hashing import keccak256
from shard.engine.native.host import Counts
from tests.shard.engine.ethereumjs.comparison import Case, run_here
from tests.shard.engine.support import COINBASE, RICH, address, key
from tests.shard.transactions.mutations import encode, integer, sign

CONTRACT, LIBRARY, ABSENT = (number.to_bytes(20) for number in (0xC1, 0xC2, 0xEE))
"""Code names them as 60c1, 60c2 and 60ee."""
SLOT, ACCOUNT, BYTE, DELEGATION = 97_920, 183_600, 1530, 35_190
"""State gas."""
CAP = 2**24
SET, CLEAR, REVERT, LOG_GAS = "60015f55", "5f5f55", "5f5ffd", "5a5f5fa1"
RUN_LIBRARY, PAY_ABSENT = "5f5f5f5f60c25af4", "5f5f5f5f600160ee5af1"


class Outcome(NamedTuple):
    status: int
    paid: int
    execution: int
    state: int


def account(code: str = "", balance: int = 0, nonce: int = 1, storage: dict | None = None) -> dict:
    return {"code": f"0x{code}", "balance": hex(balance), "nonce": hex(nonce), "storage": storage or {}}


def authorization(signer: int, delegate: bytes, nonce: int = 0) -> list:
    fields = [b"", delegate, integer(nonce)]
    signature = key(signer).sign_recoverable(keccak256(b"\5" + rlp.encode(fields)), hasher=None)
    return [*fields, integer(signature[64]), signature[:32].lstrip(b"\0"), signature[32:64].lstrip(b"\0")]


def transaction(to=CONTRACT, gas=1_000_000, value=0, data=b"", listed=(), authorizations=(), sender=0) -> tuple[bytes, None]:
    """Return the first transaction of a test account."""
    kind = 4 if authorizations else 2
    fields = [b"\1", b"", b"", b"\7", integer(gas), to, integer(value), data, listed] + [authorizations] * bool(authorizations)
    return encode(kind, sign(key(sender), kind, 1, fields)), None


def block(code: str, *transactions, library: str = "", others: dict | None = None, gas_limit: int = 2**33, **contract) -> Case:
    """Return a block in which `CONTRACT` has `code`. By default, one transaction calls it."""
    accounts = {address(i): account(balance=RICH, nonce=0) for i in range(3)}
    accounts |= {CONTRACT: account(code, **{"balance": 10, **contract}), LIBRARY: account(library), **(others or {})}
    env = {
        "currentCoinbase": f"0x{COINBASE.hex()}",
        "currentGasLimit": hex(gas_limit),
        "currentNumber": "0x5",
        "currentTimestamp": "0x3e8",
        "currentRandom": "0x" + "00" * 32,
        "currentBaseFee": "0x7",
    }
    return Case(code, {f"0x{place.hex()}": each for place, each in accounts.items()}, env, 1, list(transactions or [transaction()]))


def _run(case: Case) -> list[dict | None]:
    result = run_here(case, None)
    assert run_here(case, Counts()) == result
    return result["outcomes"]


def outcomes(case: Case) -> list[Outcome | None]:
    """Return each transaction's status and gas, or None if it is rejected."""
    names = ("status", "gas_paid", "execution_gas", "state_gas")
    return [each and Outcome(*(int(each[name]) for name in names)) for each in _run(case)]


def logs(case: Case) -> list[list[int]]:
    """Return the logs of the last transaction: each as its address, topics and any data."""
    return [[int(word, 16) for word in log if word != "0x"] for log in _run(case)[-1]["logs"]]
