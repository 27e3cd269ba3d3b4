"""The cases that compare the forge relay with real delivery. Each is one transaction from ALICE on shard 0 of three."""

import itertools
import random
from dataclasses import dataclass

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.receipts import alias_of
from primitives.rules import BlockRules
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.contracts.artefacts import Artefact

ALICE = TEST_ACCOUNTS[1].address
BOB = "0x" + "b0" * 20
IDENTITY = f"0x{4:040x}"
"""The precompile that returns its input."""
SPIKE = 10**12
"""A base fee that is far above the prepaid price of a call with `LOW_FEE`, and of any callback."""
LOW_FEE = COIN // 1000
FAILURES = (None, "skip", "out-of-gas")


@dataclass(frozen=True)
class Case:
    to: str
    value: int
    data: bytes
    expected: str
    """Each delivery as `kind source>destination`, with `!` if it fails."""
    base_fees: tuple[int, int, int] = (0, 0, 0)
    """The base fees after the transaction, by shard. Zero changes nothing."""
    failures: tuple[str | None, str | None] = (None, None)
    """The forced failures of the message to shard 1, and of the one that returns."""
    prepaid_price: int = 0
    """The wei per gas that forge must charge on the shard whose base fee has risen."""


ALICES_ALIAS = "0x" + alias_of(0, bytes.fromhex(ALICE[2:])).hex()


def _underpaid(rules: BlockRules, to: str, data: bytes, base_fees: tuple[int, int, int], gwei: int, expected: str, if_skipped: str) -> Case:
    return Case(to, COIN + LOW_FEE, data, expected if rules.runs_underpaid_calls else if_skipped, base_fees, prepaid_price=gwei * 10**9)


def cases(compiled: Artefact, probe: str, rules: BlockRules) -> dict[str, Case]:
    """Return the cases by name, for the contract Probe at the address `probe`."""
    outbox, call, send = "0x" + OUTBOX.hex(), compiled.encode_call, OUTBOX_CONTRACT.encode_call
    note, refuse, onward = call("note"), call("refuse", "no"), send("transfer", 2, BOB)

    def direct(data: bytes, expected: str, amount: int = 0, *, gas: int = 200_000, refund_to: str = BOB, to: str = probe) -> Case:
        return Case(outbox, amount + COIN, send("send", 1, to, amount, gas, refund_to, data), expected)

    def told(data: bytes, expected: str, amount: int = 0) -> Case:
        return Case(probe, amount + COIN, call("tell", 1, probe, data, amount), expected)

    def asked(data: bytes, expected: str, amount: int = 0, *, callback_gas: int = 100_000, to: str = probe) -> Case:
        return Case(probe, amount + COIN, call("ask", 1, to, data, amount, callback_gas), expected)

    done, refunded, returned, refused = "call 0>1", "call 0>1!, refund 1>0", "call 0>1, result 1>0", "call 0>1!, result 1>0"
    cheap_call, cheap_ask = send("send", 1, probe, COIN, 200_000, BOB, note), call("ask", 1, probe, note, COIN, 100_000)
    to_owner = ", transfer 1>0" if rules.returns_alias_coins else ""

    def funded(data: bytes, expected: str) -> Case:
        return Case(probe, 3 * COIN, call("fundAliasAndAsk", COIN, data), f"transfer 0>1, {expected}, result 1>0")

    return {
        "a transfer runs no code": Case(outbox, COIN, send("transfer", 1, probe), "transfer 0>1"),
        "an account gets its unused fee there": direct(note, done, 2 * COIN),
        "a contract gets its unused fee at home": direct(note, "call 0>1, refund 1>0", refund_to=probe),
        "a revert refunds the amount": direct(refuse, refunded, 2 * COIN),
        "out of gas": direct(call("spin"), refunded, 2 * COIN),
        "a halt uses all gas": direct(call("returnBytes", 2**200), refunded),
        "too little gas for the work": direct(note, refunded, gas=45_000),
        "coins and data for no code": direct(b"\1" * 2000, refunded if rules.refunds_calls_without_code else done, 2 * COIN, to=BOB),
        "only coins for no code": direct(b"", done, 2 * COIN, to=BOB),
        "only data for no code": direct(note, done, to=BOB),
        "coins and data for a precompile": direct(note, done, 2 * COIN, to=IDENTITY),
        "coins paid to the alias": direct(call("payBack", COIN), done, 2 * COIN),
        "the callee and another contract pay the alias": direct(call("payOrigin", COIN, COIN // 4), done + to_owner, 2 * COIN),
        "a reverted payment to the alias": direct(call("regretPayment", COIN, False), done + to_owner, 2 * COIN),
        "a halted payment to the alias": direct(call("regretPayment", COIN, True), done + to_owner, 2 * COIN),
        "a call of the sender's own alias": direct(b"", done + to_owner, COIN, to=ALICES_ALIAS),
        "earlier coins of the alias": funded(call("payBack", COIN // 4), done + to_owner),
        "a failed call leaves the alias's coins": funded(refuse, "call 0>1!"),
        "a gas refund": direct(call("setAndClear"), done),
        "an underpaid call": _underpaid(rules, outbox, cheap_call, (0, SPIKE, 0), 5, done, refunded),
        "a delivery sends a message": direct(call("run", outbox, COIN, onward), "call 0>1, transfer 1>2", COIN),
        "a failed delivery sends none": direct(call("runAndRevert", outbox, COIN, onward), refunded, COIN),
        "reverted sends": direct(call("runBetweenReverts", outbox, COIN, onward), "call 0>1, transfer 1>2", 2 * COIN, gas=600_000),
        "the twin is accepted": told(call("twinOnly"), done),
        "another sender is no twin": direct(call("twinOnly"), refunded),
        "a local call during the twin's message is no twin": told(call("run", probe, 0, call("twinOnly")), refunded),
        "a trusted account is accepted": direct(call("trusting", 0, ALICE), done),
        "a trusted address on another shard is rejected": direct(call("trusting", 2, ALICE), refunded),
        "another account of a trusted shard is rejected": direct(call("trusting", 0, BOB), refunded),
        "an alias gets no refund": told(call("tell", 2, probe, note, 0), refunded, COIN),
        "a callback": asked(note, returned, 2 * COIN),
        "a callback after a revert": asked(refuse, refused, 2 * COIN),
        "a callback after no code": asked(note, refused if rules.refunds_calls_without_code else returned, COIN, to=BOB),
        "a callback after only coins for no code": asked(b"", returned, COIN, to=BOB),
        "a result brings coins paid to the alias": asked(call("payBack", COIN), returned, 2 * COIN),
        "a long result is truncated": asked(call("returnBytes", 3000), returned),
        "a callback that reverts": asked(call("returnBytes", 7), returned + "!"),
        "Inbox gets no refund": asked(call("returnBytes", 8), returned + "!"),
        "a callback out of gas": asked(note, returned + "!", callback_gas=30_000),
        "a callback pays for storage that its sender wrote": Case(probe, COIN, call("bumpAndAsk", 100_000), returned),
        "a callback lacks the gas for cold storage": Case(probe, COIN, call("bumpAndAsk", 35_000), returned + "!"),
        "a callback lacks the gas for a cold account": Case(probe, COIN, call("bumpAndAsk", 45_000), returned + "!"),
        "a call pays for a second contract": direct(call("bump"), done),
        "a callback after an underpaid call": _underpaid(rules, probe, cheap_ask, (0, SPIKE, 0), 4, returned, refused),
        "an underpaid callback": _underpaid(rules, probe, cheap_ask, (SPIKE, 0, 0), 2, returned, returned + "!"),
    }


def drawn_failures(compiled: Artefact, probe: str, seed: int) -> dict[str, Case]:
    """Return a case for each way to force failures on a call, or on a call and its callback. The rest of each is drawn."""
    draw = random.Random(seed)
    call = compiled.encode_call
    found = {}
    for first, second in list(itertools.product(FAILURES, FAILURES))[1:]:
        amount = draw.choice([0, draw.randrange(COIN)])
        is_refused = draw.random() < 0.3
        data = (call("refuse", "no") if is_refused else call("note")) + draw.randbytes(draw.randrange(200))
        value = amount + draw.choice([LOW_FEE, COIN])
        expected = f"call 0>1{'!' if first or is_refused else ''}, result 1>0{'!' if second else ''}"
        ask = call("ask", 1, probe, data, amount, draw.randrange(100_000, 200_000))
        found[f"forced on a call and its callback: {first}, {second}"] = Case(probe, value, ask, expected, failures=(first, second))
        if first and second:
            send = OUTBOX_CONTRACT.encode_call("send", 1, probe, amount, draw.randrange(50_000, 300_000), draw.choice([BOB, probe]), data)
            case = Case("0x" + OUTBOX.hex(), value, send, "call 0>1!, refund 1>0", failures=(first, None))
            found[f"forced on a call: {first}, draw {FAILURES.index(second)}"] = case
    return found
