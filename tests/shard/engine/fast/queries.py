"""Compares the engines' access lists, prestate traces and simulated blocks, on the random states of `worlds.py`."""

import collections
import contextlib
import dataclasses
import random
from unittest import mock

import rlp
from msgspec.structs import replace

from primitives.errors import InvalidQuery, InvalidTransaction
from primitives.hashing import keccak256
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.contracts import BEACON_ROOTS, BLOCK_HASHES
from shard.engine.reference.code import Code
from shard.engine.reference.tracing.simulate import TRANSFER_ADDRESS
from shard.simulations import BlockToSimulate, CallToSimulate
from shard.views import AccountOverride, CallRequest, SignedAuthorization, TraceConfig, big
from tests.shard.engine.fast.account_programs import CONTRACTS
from tests.shard.engine.fast.both import no_meter
from tests.shard.engine.fast.worlds import ABSENT, PLACES, PRECOMPILES, World
from tests.shard.engine.support import COINBASE, GWEI, address, key

BUILT_IN = tuple(number.to_bytes(20) for number in (2, 3, 4, 9))
"""Precompiles of every fork."""


def only_native_code():
    """Return a context in which py-evm fails if it runs an instruction. Equal results would hide a fallback."""

    def no_instructions(code):
        assert not len(code), "code was left to py-evm"
        return iter(())

    return mock.patch.object(Code, "__iter__", no_instructions)


class QueryWorld(World):
    """One random state, on which both engines serve the same queries."""

    def _query(self, action):
        """Call `action` with each engine, and assert that the results or errors are equal. Return the result, or None after an error."""
        results = []
        for engine, guard in zip(self.engines, (contextlib.nullcontext(), only_native_code()), strict=True):
            try:
                with guard:
                    results.append(action(engine))
            except (InvalidQuery, InvalidTransaction) as error:
                results.append({"reason": error.reason, "text": str(error)})
        assert results[0] == results[1], results
        self.seen["rejected queries"] += isinstance(results[0], dict)
        return None if isinstance(results[0], dict) else results[0]

    def _overrides(self, to: bytes | None) -> tuple[AccountOverride, ...]:
        chance = self.chance
        overrides = self._new_code_for(to or ABSENT) if self.has_random_bytes else []
        if chance.random() < 0.3:
            words = tuple((big(slot), big(chance.randrange(3))) for slot in range(3))
            places = chance.choice((self.created, chance.sample(CONTRACTS, 1)))
            overrides += [AccountOverride(place, big(2), words=words, is_whole_storage=chance.random() < 0.5) for place in places]
        if chance.random() < 0.2:
            overrides.append(AccountOverride(chance.choice(PLACES), big(chance.choice((0, 2**256 - 1))), chance.choice((0, 2**64 - 1))))
        if chance.random() < 0.1:
            overrides.append(AccountOverride(chance.choice(PRECOMPILES), code=self._code(ABSENT)))
        return tuple({override.address: override for override in overrides}.values())

    def _authorizations(self) -> tuple[SignedAuthorization, ...]:
        if self.chance.random() < 0.9:
            return ()
        delegate = self.chance.choice(PLACES)
        signature = key(1).sign_recoverable(keccak256(b"\5" + rlp.encode([0, delegate, 0])), hasher=None)
        return (SignedAuthorization(big(0), delegate, 0, signature[64], signature[:32], signature[32:64]),)

    def _prestate_config(self) -> TraceConfig:
        flip = self.chance.random
        return TraceConfig("prestateTracer", diff_mode=flip() < 0.4, disable_code=flip() < 0.5, disable_storage=flip() < 0.1)

    def compare_accesses(self) -> None:
        """Compute the access list and the prestate of a call. Then repeat both with that list, and with too little gas."""
        request = self._request()
        request = replace(request, overrides=self._overrides(request.to), authorizations=self._authorizations())
        found = self._accesses(request)
        if found is not None:
            self._accesses(replace(request, gas=self.chance.randint(12_000, found.outcome.gas_needed)))
            if self.chance.random() < 0.3:
                self._accesses(replace(request, access_list=found.access_list))

    def _accesses(self, request: CallRequest):
        config = self._prestate_config()
        if self.chance.random() < 0.05:
            config = replace(config, bytes_max=2000)
        trace = self._query(lambda engine: engine.trace_call(self.root, self.context, request, config, no_meter))
        found = self._query(lambda engine: engine.access_list(self.root, self.context, request, no_meter))
        self.seen["traces with storage"] += b'"storage"' in (trace or b"")
        if found is not None and found.access_list != request.access_list:
            self.seen["lists of successful calls" if found.outcome.success else "lists of failed calls"] += 1
        return found

    def compare_mined_prestates(self) -> None:
        """Trace a block with a cross-shard call and some transactions."""
        chance, sender = self.chance, address(3)
        to, gas = chance.choice(CONTRACTS), chance.choice((60_000, 100_000 if self.has_random_bytes else 900_000))
        items: list = [CrossShardReceipt(1, 0, 0, ReceiptKind.CALL, sender, to, 5, gas, 2 * gas * GWEI, sender, b"\1")]
        for nonce in range(2):
            call = self._request()
            items.append((self.origin.transaction(0, call.to, 9, call.data, call.gas, nonce, call.access_list), address(0)))
        config, indices = self._prestate_config(), range(chance.randrange(2), len(items))
        traces = self._query(lambda engine: engine.trace_block(self.root, self.context, items, indices, config, no_meter))
        self.seen["traced blocks"] += traces is not None

    def _block(self, number: int, validation: bool) -> BlockToSimulate:
        chance, calls = self.chance, []
        for _ in range(chance.randint(1, 3)):
            call = self._request()
            fee = big(3 * GWEI if validation or chance.random() < 0.3 else 0)
            nonce = 1 if chance.random() < 0.05 else None
            authorizations = self._authorizations() if call.to else ()
            calls.append(
                CallToSimulate(call.sender, call.to, nonce, call.gas, fee, fee, call.value, call.data, call.access_list, authorizations)
            )
        overrides = self._overrides(calls[0].to)
        if chance.random() < 0.1 and not self.has_random_bytes:
            overrides += (AccountOverride(chance.choice((BEACON_ROOTS, BLOCK_HASHES)), code=self._code(ABSENT)),)
        moves = ((chance.choice(BUILT_IN), chance.choice((*self.writer.places, *BUILT_IN))),) if chance.random() < 0.2 else ()
        return BlockToSimulate(number, 2000 + number, overrides=overrides, moves=moves, calls=tuple(calls))

    def compare_simulation(self) -> None:
        """Simulate two blocks, the second on the state of the first."""
        validation, transfers = self.chance.random() < 0.3, self.chance.random() < 0.7
        blocks = [self._block(self.context.number + i, validation) for i in range(2)]
        fields = {"coinbase": self.chance.choice((COINBASE, *self.writer.places)), "base_fee": GWEI * validation, "gas_limit": 2**40}

        def simulate(engine):
            run, results = engine.simulation(validation, transfers, no_meter), []
            for block in blocks:
                context = dataclasses.replace(self.context, number=block.number, timestamp=block.timestamp, **fields)
                results.append(run(results[-1].state_root if results else self.root, context, block))
            return results

        for result in self._query(simulate) or ():
            for outcome, _, logs in result.calls:
                self.seen["successful simulated calls" if outcome.success else "failed simulated calls"] += 1
                self.seen["inner transfers"] += any(log.address == TRANSFER_ADDRESS for log in logs[1:])


def compare_queries(seed: int) -> collections.Counter[str]:
    """Compare the three queries on one random state, and return the outcomes. A third of the states have random bytes as code."""
    chance = random.Random(seed)
    world = QueryWorld(chance, has_random_bytes=chance.random() < 1 / 3)
    for _ in range(6 if world.has_random_bytes else 2):
        world.compare_accesses()
    world.compare_mined_prestates()
    world.compare_simulation()
    return world.seen + collections.Counter(native=world.engines[1].counts.messages)
