"""Random sequences of sends, congestion, crashes and reverted blocks on `receipt_world`: `make receipts STEPS=10000`."""

import argparse
import itertools
import sys
import time
from collections import Counter
from typing import ClassVar

from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, rule, run_state_machine_as_test

from primitives.receipts import alias_of
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from tests.shard.executor.support import GWEI, address
from tests.simulation.receipt_deliveries import PAYERS
from tests.simulation.receipt_moves import TRAVELLERS, TWIN, RoamingWorld
from tests.simulation.receipt_world import CALLERS, DESTINATIONS, NETWORKS, PLAIN, RECORDER, SHARDS, SURGE_FACTOR, USERS

STEPS_PER_PROGRAM = 50
SHARD = st.integers(0, SHARDS - 1)
USER = st.integers(0, USERS - 1)
AWAY = st.integers(1, SHARDS - 1)
"""How many shards further a receipt goes."""
WEI = st.sampled_from([0, 1, 1000, 10**18])
GAS = st.sampled_from([0, 21_000, 30_000, 100_000, 600_000, 700_000])
CALLBACK_GAS = st.sampled_from([21_000, 40_000, 150_000])
WHERE_NOTHING_IS = b"\x99" * 20
CALLDATA = st.sampled_from([b"", bytes(31) + b"\1", b"\xab" * 900]) | st.builds(
    lambda shard: OUTBOX_CONTRACT.encode_call("transfer", shard, PLAIN), SHARD
)
"""The last makes a contract that hands on what it is called with send receipts of its own."""
GROUPS = [TRAVELLERS[:1], TRAVELLERS[1:], TRAVELLERS[:1], TRAVELLERS[1:], TRAVELLERS, [TWIN], [TRAVELLERS[0], TWIN]]
LAG = st.integers(0, 2)


class ReceiptMachine(RuleBasedStateMachine):
    """A Hypothesis state machine. Each step is one rule, and the world checks the invariants."""

    counts: ClassVar[Counter[str]] = Counter()
    """Over all programs: steps, and what they came across."""
    network = "default"

    def __init__(self):
        super().__init__()
        self.world = RoamingWorld(self.network)

    def step(self):
        type(self).counts["steps"] += 1

    @rule(shard=SHARD, lag=LAG)
    def empty_block(self, shard, lag):
        self.step()
        self.world.extend_shard(shard, lag=lag)

    @rule(shard=SHARD, away=AWAY, user=USER, to=st.sampled_from([PLAIN, *CALLERS]), wei=WEI, count=st.integers(1, 4), lag=LAG)
    def transfers(self, shard, away, user, to, wei, count, lag):
        self.step()
        there = (shard + away) % SHARDS
        sends = [self.world.transaction(shard, user, i, "transfer", there, to, value=wei) for i in range(count)]
        self.world.extend_shard(shard, sends, lag)

    @rule(
        shard=SHARD,
        away=AWAY,
        user=USER,
        to=st.sampled_from(DESTINATIONS),
        wei=WEI,
        gas=GAS,
        price=st.sampled_from([2, 3]),
        refund_to=st.sampled_from([WHERE_NOTHING_IS, *CALLERS]),
        data=CALLDATA,
        lag=LAG,
    )
    def calls(self, shard, away, user, to, wei, gas, price, refund_to, data, lag):
        self.step()
        there = (shard + away) % SHARDS
        value = wei + price * gas * GWEI
        sends = [self.world.transaction(shard, user, 0, "send", there, to, wei, gas, refund_to, data, value=value)]
        self.world.extend_shard(shard, sends, lag)

    @rule(
        shard=SHARD,
        away=AWAY,
        user=USER,
        sender=st.sampled_from([OUTBOX, *CALLERS]),
        to=st.sampled_from(DESTINATIONS),
        wei=WEI,
        gas=GAS,
        callback_gas=CALLBACK_GAS,
        refund_to=st.sampled_from([WHERE_NOTHING_IS, *CALLERS]),
        data=CALLDATA,
        count=st.integers(1, 3),
        crash=st.none() | st.integers(0, 1),
    )
    def calls_with_callbacks(self, shard, away, user, sender, to, wei, gas, callback_gas, refund_to, data, count, crash):
        self.step()
        there = (shard + away) % SHARDS
        value = wei + 3 * (gas + callback_gas) * GWEI
        arguments = (there, to, gas, callback_gas, refund_to, data)
        sends = [self.world.transaction(shard, user, i, "sendWithCallback", *arguments, to=sender, value=value) for i in range(count)]
        self.world.extend_shard(shard, sends, crash=crash)

    @rule(
        shard=SHARD,
        away=AWAY,
        user=USER,
        earlier=WEI,
        callees=st.lists(st.sampled_from([PLAIN, *PAYERS]), min_size=1, max_size=3),
        has_callback=st.booleans(),
    )
    def pay_alias(self, shard, away, user, earlier, callees, has_callback):
        """Put coins on a user's alias. Then let the user call contracts that pay it too, or an address without code."""
        self.step()
        there = (shard + away) % SHARDS
        sends = [self.world.transaction(shard, user, 0, "transfer", there, alias_of(shard, address(user)), value=earlier)]
        for to in callees:
            call = ("callWithCallback", there, to, 1001, 200_000, 40_000) if has_callback else ("send", there, to, 1001, 200_000)
            sends.append(self.world.transaction(shard, user, len(sends), *call, WHERE_NOTHING_IS, b"\1", value=10**15))
        self.world.extend_shard(shard, sends)

    @rule(shard=SHARD, away=AWAY, user=USER)
    def surge(self, shard, away, user):
        """Raise a shard's base fee while a call to it and a callback of its own are under way, unless users could not pay it then."""
        self.step()
        if SURGE_FACTOR * self.world.base_fee(shard) > GWEI:
            return
        there = (shard + away) % SHARDS
        self.world.crosslink_shard(shard)
        for source, destination in ((shard, there), (there, shard)):
            call = ("sendWithCallback", destination, PLAIN, 30_000, 150_000, WHERE_NOTHING_IS, b"")
            self.world.extend_shard(source, [self.world.transaction(source, user, 0, *call, to=RECORDER, value=10**15)])
        self.world.raise_base_fee(shard)

    @rule(shard=SHARD, away=AWAY, user=USER)
    def congest(self, shard, away, user):
        """Send and record more receipts than a channel may hold, so that it closes and rejects users' sends."""
        self.step()
        there = (shard + away) % SHARDS
        self.world.extend_shard(shard, [self.world.transaction(shard, user, i, "transfer", there, PLAIN, value=7) for i in range(7)])
        self.world.crosslink_shard(shard)

    @rule(shard=SHARD)
    def crosslink(self, shard):
        self.step()
        self.world.crosslink_shard(shard)

    @rule(shard=SHARD)
    def deliver(self, shard):
        """Deliver and record as many of a shard's in-flight receipts as fit."""
        self.step()
        self.world.extend_shard(shard)
        self.world.crosslink_shard(shard)

    @rule(shard=SHARD, kept=st.integers(0, 1), lag=LAG)
    def crash_before_finality(self, shard, kept, lag):
        self.step()
        self.world.extend_shard(shard, lag=lag, crash=kept)

    @rule(shard=SHARD)
    def restart(self, shard):
        self.step()
        self.world.crash(shard)

    @rule(shard=SHARD)
    def void(self, shard):
        self.step()
        self.world.void(shard)

    @rule(shard=SHARD, away=AWAY)
    def overspend(self, shard, away):
        self.step()
        self.world.overspend(shard, (shard + away) % SHARDS)

    @rule(
        away=AWAY,
        group=st.sampled_from(GROUPS),
        missing=st.sampled_from([0, 0, 0, 1]),
        wei=st.integers(0, 3),
        asks=st.sampled_from([False, False, True]),
        has_storage=st.booleans(),
    )
    def move(self, away, group, missing, wei, asks, has_storage):
        """Move one or two contracts to another shard right after one was used. Sometimes one of them is not invited."""
        self.step()
        shard = next((shard for shard in range(SHARDS) if self.world.is_open(shard, group[0])), 0)
        there = (shard + away) % SHARDS
        is_open = self.world.is_open(shard, group[0])
        if is_open and asks:
            self.world.extend_shard(shard, [self.world.use(shard, group[0], 0, there)])
        self.world.set_off(shard, group, there, len(group) - missing)
        self.world.go_on(shard, before=[self.world.use(shard, group[0], wei)] if is_open else [])
        self.world.crosslink_shard(shard)
        self.world.extend_shard(there)
        self.world.go_on(there, has_storage)

    @rule(shard=SHARD, has_storage=st.booleans())
    def go_on(self, shard, has_storage):
        """Advance all moves on a shard."""
        self.step()
        self.world.go_on(shard, has_storage)
        self.world.crosslink_shard(shard)

    def teardown(self):
        # Skip the final checks if the program has already failed.
        if sys.exc_info()[0] is None:
            self.world.settle()
            type(self).counts.update(self.world.seen)
            type(self).counts["programs"] += 1


def run_steps(steps, number, program=STEPS_PER_PROGRAM, shrink=False, networks=("default",)):
    """Run the seed's programs for `steps` steps, and return counts of the cases covered. The `networks` take turns.

    A program's first exception propagates, and Hypothesis prints that program.
    """
    counts: ClassVar[Counter[str]] = Counter()
    phases = (Phase.generate, Phase.shrink) if shrink else (Phase.generate,)
    turns = itertools.cycle(networks)
    while counts["steps"] < steps:
        machine = seed(f"{number}/{counts['programs']}")(type("Program", (ReceiptMachine,), {"counts": counts, "network": next(turns)}))
        wanted = settings(
            max_examples=max(1, min(20, (steps - counts["steps"]) // program)),
            stateful_step_count=program,
            deadline=None,
            database=None,
            phases=phases,
            suppress_health_check=list(HealthCheck),
            print_blob=False,
        )
        run_state_machine_as_test(machine, settings=wanted)
        print(f"{counts['steps']} steps", file=sys.stderr, flush=True)
    return counts


def main() -> int:
    """Print statistics of the cases that the steps covered."""
    parser = argparse.ArgumentParser(description="Random programs of cross-shard sends on the real executors and beacon transition.")
    parser.add_argument("--steps", type=int, default=10_000, help="steps, of all programs together, at least")
    parser.add_argument("--seed", type=int, default=1)
    wanted = parser.parse_args()
    started = time.monotonic()
    counts = run_steps(wanted.steps, wanted.seed, shrink=True, networks=NETWORKS)
    seconds = time.monotonic() - started
    print(f"{counts.pop('steps')} steps in {counts.pop('programs')} programs, seed {wanted.seed}, {seconds:.0f} s: all hold")
    print(", ".join(f"{count} {name.replace('_', ' ')}" for name, count in sorted(counts.items())))
    return 0


if __name__ == "__main__":
    sys.exit(main())
