"""Runs random programs and real contracts on the reference engine and on the fast engine. All results must be the same bytes.

python -m tests.shard.engine.fast.differential --seconds 600 --seed 1

It fails if the fast engine leaves any code to py-evm.
"""

import argparse
import collections
import contextlib
import dataclasses
import itertools
import random
import time

from eth.vm.forks.prague.constants import DELEGATION_DESIGNATION_PREFIX

from primitives.callbacks import Outcome
from primitives.errors import InvalidTransaction
from primitives.forks import FORKS, GENESIS_VERSION, OSAKA, genesis_times
from primitives.receipts import CrossShardReceipt, ReceiptKind, alias_of
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.views import CallRequest, big
from tests.shard.engine.fast.differential_deliveries import compare_deliveries
from tests.shard.engine.fast.engines import NativeEngine
from tests.shard.engine.fast.mutated import Mutator
from tests.shard.engine.fast.queries import compare_queries
from tests.shard.engine.fast.random_programs import LATER_PRECOMPILES, Writer
from tests.shard.engine.fast.real_contracts import HAS_UNISWAP, compare_kit, compare_uniswap
from tests.shard.engine.fast.structured_programs import compare_structured
from tests.shard.engine.fast.traces import compare_traces
from tests.shard.engine.fast.worlds import compare_accounts, compare_bytes
from tests.shard.engine.native.machine.uncompiled import uncompiled
from tests.shard.engine.support import GWEI, Shard, address

CONTRACTS = tuple(bytes([0xC1 + i]) * 20 for i in range(5))
DELEGATED = b"\xd1" * 20
PRECOMPILES = (*(number.to_bytes(20, "big") for number in (1, 2, 3, 4, 5, 9)), *LATER_PRECOMPILES)
ALIAS = alias_of(1, address(3))
PLACES = (*CONTRACTS, *CONTRACTS, DELEGATED, ALIAS, *PRECOMPILES, address(0), address(1), b"\xee" * 20, OUTBOX, b"\xc0" * 20)
GASES = (0, 25_000, 50_000, 300_000, 500_000, 1_000_000, 1_000_000)
_AFTER_OSAKA = FORKS[OSAKA.number + 1 :]
RULES = (
    *((OSAKA, {"rules_version": version}) for version in (1, 2, 3, 3)),
    *((fork, {"rules_version": version, "upgrade": 10 * version + fork.number}) for fork in _AFTER_OSAKA for version in (1, 2, 3)),
    *((fork, {"rules_version": 3, **genesis_times(fork)}) for fork in _AFTER_OSAKA),
    (OSAKA, {"rules_version": 3, "osaka_time": 1002}),
    *((fork, {"rules_version": 3, **genesis_times(fork), fork.time_field: 1001}) for fork in _AFTER_OSAKA),
    *((fork, {"rules_version": version, **genesis_times(fork)}) for fork in FORKS[OSAKA.number :] for version in (4, 5, 5)),
    *((fork, {"rules_version": version, "upgrade": 40 + fork.number}) for fork in FORKS[OSAKA.number :] for version in (2, 3)),
    *((fork, {"rules_version": version, "upgrade": 50 + fork.number}) for fork in FORKS[OSAKA.number :] for version in (2, 4)),
)
"""The networks to choose from, each with the fork that its contracts are written for. Several change their fork in an early block."""
RECEIPT_GASES = (40_000, 100_000, 300_000, 600_000)


class UpgradedShard(Shard):
    """A shard whose blocks have the version `upgrade` from the second one on."""

    def __init__(self, *arguments, upgrade: int = GENESIS_VERSION, **parameters) -> None:
        super().__init__(*arguments, **parameters)
        self.upgrade = upgrade

    def context(self, **terms):
        return dataclasses.replace(super().context(**terms), version=self.upgrade if self.height else GENESIS_VERSION)


class Pair:
    """Two chains, one per engine, that must stay identical."""

    def __init__(self, chance: random.Random) -> None:
        self.chance = chance
        fork, rules = chance.choice(RULES)
        codes = {place: Writer(chance, PLACES, fork).write() for place in CONTRACTS}
        codes[DELEGATED] = DELEGATION_DESIGNATION_PREFIX + chance.choice((*CONTRACTS, PRECOMPILES[0]))
        self.codes = codes
        self.reference, self.fast = UpgradedShard(codes, **rules), UpgradedShard(codes, engine=NativeEngine, **rules)
        engine = self.fast.engine
        if chance.random() < 0.5:
            engine.inherit_caches()
        self.meter = chance.choice((None, lambda: None))
        self.nonces = {source: itertools.count() for source in (1, 2)}
        self.awaited: list[bytes] = []
        self.statuses = [0, 0]
        self.mutator = Mutator(chance, self.reference, PLACES)
        self.mutated = [0, 0]
        """Mutated transactions that were refused, and those that were not."""

    def block(self) -> None:
        """Execute a block of receipts and transactions, followed by a few calls."""
        blocks = [shard.begin() for shard in (self.reference, self.fast)]
        for _ in range(self.chance.randrange(3)):
            receipt = self.receipt()
            ours, theirs = (block.deliver(receipt) for block in blocks)
            assert ours == theirs, (receipt, ours, theirs)
            assert blocks[0].new_account_gas == blocks[1].new_account_gas, receipt
        for _ in range(self.chance.randrange(1, 6)):
            self.transact(blocks)
        for _ in range(self.chance.randrange(12)):
            sender = self.chance.randrange(3)
            raw = self.mutator.write(sender, next_nonce(blocks, sender))
            self.mutated[self.mutator.compare(raw, blocks, self.meter)] += 1
        ours, theirs = (shard.finish(block) for shard, block in zip((self.reference, self.fast), blocks, strict=True))
        assert ours == theirs
        for _ in range(self.chance.randrange(2)):
            self.call()

    def receipt(self) -> CrossShardReceipt:
        """Return a receipt from another shard: a call to one of the contracts, or the result of one of their calls."""
        chance, source = self.chance, self.chance.choice((1, 2))
        gas = chance.choice(RECEIPT_GASES)
        kind = chance.choice((ReceiptKind.CREDIT, ReceiptKind.CALL, ReceiptKind.CALL, ReceiptKind.CALL_WITH_CALLBACK, ReceiptKind.RESULT))
        data = chance.randbytes(chance.choice((0, 4, 40)))
        if kind == ReceiptKind.CALL_WITH_CALLBACK:
            data = (25_000).to_bytes(8, "big") + data
        if kind == ReceiptKind.RESULT:
            known = chance.choice(self.awaited) if self.awaited else b"\5" * 32
            data, source = Outcome(known, chance.random() < 0.5, data).encode(), 1
        return CrossShardReceipt(
            source,
            0,
            next(self.nonces[source]),
            kind,
            address(3),
            chance.choice(PLACES),
            chance.choice((0, 5)),
            gas,
            gas * chance.choice((2 * GWEI, 2 * GWEI, 2 * GWEI, GWEI // 100)),
            address(3),
            data,
        )

    def transact(self, blocks: list) -> None:
        chance, sender = self.chance, self.chance.randrange(3)
        to, data, value = chance.choice(PLACES), chance.randbytes(chance.choice((0, 4, 32, 70))), chance.choice((0, 0, 1, 10**15))
        gas = chance.choice(GASES)
        gas = chance.randrange(21_000, 120_000) if not gas else gas
        kind = chance.random()
        if kind < 0.08:
            to, gas = None, 300_000
            init = Writer(chance, PLACES).write()
            data = init[:200]
        elif kind < 0.2:
            to, gas, value = OUTBOX, chance.choice((60_000, 100_000, 200_000, 400_000, 900_000)), chance.choice((0, 10**15, 10**16))
            data = chance.choice(
                (
                    OUTBOX_CONTRACT.encode_call("transfer", chance.choice((1, 2, 7)), address(1)),
                    OUTBOX_CONTRACT.encode_call("send", 1, CONTRACTS[0], 1, 50_000, CONTRACTS[1], b"\1"),
                    OUTBOX_CONTRACT.encode_call("sendWithCallback", 1, CONTRACTS[0], 30_000, 60_000, CONTRACTS[1], b"\1" * 40),
                )
            )
        transaction = self.reference.transaction(sender, to, value, data, gas, next_nonce(blocks, sender))
        if gas < max(transaction.intrinsic_gas, transaction.floor_gas):
            return
        results: list = []
        for block in blocks:
            try:
                results.append(block.apply(transaction, address(sender), self.meter))
            except InvalidTransaction as error:
                results.append(str(error))
        ours, theirs = results
        assert ours == theirs, (transaction, ours, theirs)
        if isinstance(ours, str):
            return
        self.statuses[ours.status] += 1
        if to == OUTBOX and ours.status and data[:4] == OUTBOX_CONTRACT.encode_call("sendWithCallback", 1, to, 0, 0, to, b"")[:4]:
            self.awaited.append(ours.logs[0].topics[1])

    def call(self) -> None:
        chance = self.chance
        request = CallRequest(
            sender=address(0),
            to=chance.choice(PLACES),
            data=chance.randbytes(chance.choice((0, 36))),
            gas=chance.choice((chance.randrange(23_500, 200_000), 1_000_000)),
            value=big(0),
            gas_price=big(0),
        )
        ours, theirs = (shard.engine.call(shard.root, shard.context(), request, self.meter) for shard in (self.reference, self.fast))
        assert ours == theirs, (request, ours, theirs)


def next_nonce(blocks: list, sender: int) -> int:
    """Return the next nonce of a test account, counting its authorizations too."""
    return blocks[0]._accounts.get_nonce(address(sender))


def run(seed: int) -> Pair:
    """Run one pair of chains for a few blocks."""
    pair = Pair(random.Random(seed))
    for _ in range(pair.chance.randrange(2, 6)):
        pair.block()
    return pair


def compare_chain(seed: int) -> collections.Counter[str]:
    """Compare the engines on one pair of chains, and return the outcomes."""
    pair = run(seed)
    names = ("failed transactions", "successful transactions", "refused mutations", "included mutations", "native")
    return collections.Counter(dict(zip(names, (*pair.statuses, *pair.mutated, pair.fast.engine.counts.messages), strict=True)))


KINDS = {
    "changes of accounts": (compare_accounts, 1),
    "random bytes": (compare_bytes, 2),
    "queries": (compare_queries, 2),
    "deliveries": (compare_deliveries, 2),
    "chains": (compare_chain, 16),
    "traces": (compare_traces, 64),
    "structured programs": (compare_structured, 32),
    "contracts of the kit": (compare_kit, 64),
    **({"Uniswap v3": (compare_uniswap, 256)} if HAS_UNISWAP else {}),
}
"""Each comparison, and n if it runs for every nth seed. The slow ones run less often."""


def main() -> None:
    """Run consecutive seeds, and stop at the first difference."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--uncompiled", action="store_true", help="run the interpreter as Python, and list the lines that never ran")
    arguments = parser.parse_args()
    end = time.monotonic() + arguments.seconds
    # Real contracts and long loops would take minutes uncompiled.
    kinds = dict(itertools.islice(KINDS.items(), 4 if arguments.uncompiled else None))
    seen: dict[str, collections.Counter[str]] = collections.defaultdict(collections.Counter)
    if not HAS_UNISWAP:
        print("Uniswap v3 is left out, because it is not installed: run make clients")
    with uncompiled() if arguments.uncompiled else contextlib.nullcontext(set()) as unreached:
        for seed in itertools.count(arguments.seed):
            for kind, (compare, period) in kinds.items():
                try:
                    seen[kind].update(compare(seed) if seed % period == 0 else ())
                except BaseException:
                    print(f"seed {seed}, {kind}")
                    raise
            if time.monotonic() > end:
                break
    for kind, outcomes in seen.items():
        print(f"{kind}: {', '.join(f'{number} {outcome}' for outcome, number in outcomes.most_common())}")
    if unreached:
        print(f"lines that never ran: {' '.join(sorted(unreached))}")
    native = sum(outcomes["native"] for outcomes in seen.values())
    assert native, "no message ran natively"
    print(f"seeds {arguments.seed} to {seed}, {native} native messages: no difference")


if __name__ == "__main__":
    main()
