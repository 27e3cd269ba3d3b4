"""Delivers calls to random contracts that pay the caller's alias in every way, on both engines. Random programs rarely do that."""

import collections
import random

from primitives.callbacks import Outcome
from primitives.forks import FORKS, OSAKA, genesis_times
from primitives.receipts import CrossShardReceipt, ReceiptKind, alias_of
from shard import system
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.engine.reference.delivery import NO_CODE
from shard.engine.reference.messages import FEE_TOO_LOW
from tests.shard.engine.fast.engines import NativeEngine
from tests.shard.engine.support import GWEI, Shard, address

CALLEES = tuple(bytes([0xC1 + i]) * 20 for i in range(4))
WITHOUT_CODE = (b"\xee" * 20, address(1), (4).to_bytes(20, "big"))
SENDER, REFUND_TO = b"\xa1" * 20, b"\xa2" * 20
ALIAS = alias_of(1, SENDER)
CALL_KINDS = (ReceiptKind.CALL, ReceiptKind.CALL_REFUND_THERE, ReceiptKind.CALL_WITH_CALLBACK)
ORIGIN = "32"
"""In a delivery, this instruction pushes the alias."""
ENDINGS = ("00", "00", "00", "00", f"{ORIGIN}ff", f"{ORIGIN}ff", "5f5ffd", "fe")
"""STOP, SELFDESTRUCT to the alias, REVERT and INVALID."""
INNER_GAS = 150_000


def write_step(chance: random.Random, depth: int) -> str:
    """Return code in hex that pays the alias, or runs other code which may."""
    wei = f"60{chance.choice((0, 1, 2, 7, 30)):02x}"
    other = "73" + chance.choice(CALLEES).hex()
    gas = f"62{INNER_GAS:06x}"
    match chance.choice(("pay", "pay", "pay", "call", "call", "callcode", "delegatecall", "staticcall", "create")):
        case "call":
            return f"5f5f5f5f{wei}{other}{gas}f150"
        case "callcode":
            return f"5f5f5f5f{wei}{chance.choice((other, ORIGIN))}{gas}f250"
        case "delegatecall":
            return f"5f5f5f5f{other}{gas}f450"
        case "staticcall":
            return f"5f5f5f5f{other}{gas}fa50"
        case "create" if depth == 0:
            init = write_code(chance, depth + 1)
            words = "".join(f"7f{init[at : at + 32].hex():0<64}60{at:02x}52" for at in range(0, len(init), 32))
            return words + chance.choice((f"60{len(init):02x}5f{wei}f050", f"5f60{len(init):02x}5f{wei}f550"))
    return f"5f5f5f5f{wei}{ORIGIN}{gas}f150"


def write_code(chance: random.Random, depth: int = 0) -> bytes:
    steps = [write_step(chance, depth) for _ in range(chance.randrange(4))]
    return bytes.fromhex("".join(steps) + chance.choice(ENDINGS))


def draw_receipt(chance: random.Random, nonce: int) -> CrossShardReceipt:
    """Return a transfer to the alias or to a callee, or a call of the alias's owner. Its price may be far below the base fee."""
    if chance.random() < 0.25:
        return CrossShardReceipt(1, 0, nonce, ReceiptKind.CREDIT, address(3), chance.choice((ALIAS, *CALLEES)), 500, 0, 0, REFUND_TO, b"")
    kind = chance.choice(CALL_KINDS)
    to = chance.choice((*CALLEES * 3, *WITHOUT_CODE, ALIAS))
    gas = chance.choice((40_000, 300_000, 900_000, 900_000))
    price = chance.choice((2 * GWEI, 2 * GWEI, GWEI // 2, GWEI // 100))
    data = chance.choice((b"", b"\1"))
    if kind == ReceiptKind.CALL_WITH_CALLBACK:
        data = (25_000).to_bytes(8, "big") + data
    return CrossShardReceipt(1, 0, nonce, kind, SENDER, to, chance.choice((0, 100, 100)), gas, gas * price, REFUND_TO, data)


def cases_of(receipt: CrossShardReceipt, outcome, base_fee: int) -> list[str]:
    """Return the names of the rules that a delivery has reached."""
    sent = [each for log in outcome.logs if (each := system.receipt_of_log(log, 0))]
    unused = receipt.fee - outcome.gas_used * outcome.effective_gas_price
    error = outcome.note.error if outcome.note else ""
    is_run = outcome.status and receipt.kind != ReceiptKind.CREDIT
    reached = {
        "payments to an alias's owner": any(each.sender == ALIAS for each in sent),
        "refunds with change": is_run and receipt.kind == ReceiptKind.CALL and sent and sent[-1].amount > unused,
        "refunds for missing code": error == NO_CODE,
        "skipped": error == FEE_TOO_LOW,
        "underpaid callbacks" if receipt.kind == ReceiptKind.RESULT else "underpaid calls": is_run
        and 8 * outcome.effective_gas_price < base_fee,
    }
    return [name for name, is_reached in reached.items() if is_reached]


def compare_deliveries(seed: int) -> collections.Counter[str]:
    """Compare the engines on two blocks of deliveries, and return how often each rule applied. The second has a high base fee."""
    chance = random.Random(seed)
    codes = {callee: write_code(chance) for callee in CALLEES}
    rules = {"rules_version": chance.choice((4, 5, 5, 5)), **genesis_times(chance.choice(FORKS[OSAKA.number :]))}
    shards = Shard(codes, **rules), Shard(codes, engine=NativeEngine, **rules)
    receipts = [draw_receipt(chance, nonce) for nonce in range(8)]
    seen: collections.Counter[str] = collections.Counter()

    def deliver(blocks, some, base_fee):
        for receipt in some:
            ours, theirs = (block.deliver(receipt) for block in blocks)
            assert ours == theirs, (receipt, ours, theirs)
            seen.update(cases_of(receipt, ours, base_fee))

    def finish(blocks):
        ours, theirs = (shard.finish(block) for shard, block in zip(shards, blocks, strict=True))
        assert ours == theirs

    blocks = [shard.begin() for shard in shards]
    deliver(blocks, receipts[:6], GWEI)
    call = OUTBOX_CONTRACT.encode_call("sendWithCallback", 1, SENDER, 30_000, 60_000, REFUND_TO, b"")
    ours, theirs = (shard.send(block, 0, OUTBOX, 10**16, call) for shard, block in zip(shards, blocks, strict=True))
    assert ours == theirs
    finish(blocks)

    data = Outcome(ours.logs[0].topics[1], True, b"").encode()
    result = CrossShardReceipt(1, 0, len(receipts), ReceiptKind.RESULT, OUTBOX, address(0), 0, 60_000, 0, REFUND_TO, data)
    for shard in shards:
        shard.base_fee = 17 * GWEI
    blocks = [shard.begin() for shard in shards]
    deliver(blocks, [*receipts[6:], result], 17 * GWEI)
    finish(blocks)
    seen["native"] += shards[1].engine.counts.messages
    return seen
