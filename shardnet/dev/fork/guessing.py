"""Guesses which remote state a call will read, so that one request can fetch it and the provider never sees the call.

When a call misses the cache, it is run again on a separate engine, with stand-ins for the values that are not cached. The keys that these
trial runs read are fetched along with the missing one. Nothing else leaves a trial run, so a wrong guess costs only a larger request.
"""

from __future__ import annotations

import time
from collections.abc import Mapping
from contextlib import suppress

import msgspec

from primitives.dev_accounts import COIN
from primitives.errors import InvalidQuery, InvalidTransaction, OriginFailed
from shard.engine.fast import FastEngine
from shard.engines import replay_function
from shard.executor.blocks.genesis import FirstBlock
from shard.executor.executor import ShardExecutor
from shard.executor.queries.call_simulation import CallSimulator
from shard.executor.queries.reads import ShardReader
from shard.views import CallRequest, big
from shardnet.dev.fork.cache import Cache
from shardnet.dev.fork.origin import ForkOrigin, ForkReader, call_of
from shardnet.dev.fork.remote import BALANCE, CODE, NONCE, WORD, Remote, word_key

GUESSING_SECONDS_MAX = 0.5
"""CPU time for all trial runs of one call. After that, the call fetches each value when it needs it."""
STAND_IN_WORDS = (0, 2**100)
"""The value of every unknown storage slot, in one trial run each. Zero passes checks of locks, and a large number those of balances."""
FIRST_SLOTS = 8
"""Number of slots, from slot 0 on, that are fetched at the first read of a contract's storage. Compilers put plain variables there."""
_STAND_IN_ACCOUNT = {BALANCE: hex(10**6 * COIN), NONCE: "0x0", CODE: "0x60015f526101005ff3"}
"""An unknown account can pay for any call. Its code returns true, followed by zeros, so that its caller goes on."""


class _Enough(Exception):
    """Raised to end the trial runs, when they have used up their time or found as many keys as one request can take."""


class _Wanted:
    """The uncached keys of one remote chain that trial runs have read, in the order of their first use."""

    def __init__(self, cache: Cache, keys_max: int) -> None:
        self.cache = cache
        self.keys: dict[str, None] = {}
        self._keys_max = keys_max

    def add(self, keys: list[str]) -> None:
        """Add the keys that are not cached, either all or none. Raise `_Enough` if there is no room for them."""
        new = [key for key in keys if key not in self.keys and self.cache.get(key) is None]
        if len(self.keys) + len(new) > self._keys_max:
            raise _Enough
        self.keys.update(dict.fromkeys(new))


class _TrialOrigin(ForkOrigin):
    """Supplies a trial run with cached values or stand-ins. It never fetches."""

    def __init__(self, shard: int, remotes: Mapping[int, Remote], first: FirstBlock, wanted: _Wanted, word: int) -> None:
        super().__init__(shard, remotes, first)
        self._wanted = wanted
        self._stand_ins = _STAND_IN_ACCOUNT | {WORD: hex(word)}

    def block_hash(self, number: int) -> bytes | None:
        return None

    def values(self, remote: Remote, keys: list[str]) -> list[str]:
        if remote.cache is self._wanted.cache:
            self._wanted.add(keys)
        return [remote.cache.get(key) or self._stand_ins[key.split()[0]] for key in keys]


class Guesser:
    """Guesses the remote state that one executor request will read."""

    def __init__(self, executor: ShardExecutor, origin: ForkOrigin, request: object) -> None:
        self._executor = executor
        self._origin = origin
        self._request = request
        self._seconds_left = GUESSING_SECONDS_MAX

    def guess(self, cache: Cache, missing: list[str], keys_max: int) -> list[str]:
        """Return `missing`, followed by other keys that `cache` lacks and the request may read. The total is at most `keys_max`."""
        call = call_of(self._request)
        if call is None or self._seconds_left <= 0:
            return missing
        wanted = _Wanted(cache, keys_max)
        end = time.thread_time() + self._seconds_left
        with suppress(_Enough):
            wanted.add(missing)
            for word in STAND_IN_WORDS:
                self._run(call, wanted, word, end)
            for address in dict.fromkeys(key.split()[1] for key in wanted.keys if key.startswith(WORD)):
                wanted.add([word_key(address, slot) for slot in range(FIRST_SLOTS)])
        self._seconds_left = end - time.thread_time()
        return list(wanted.keys) or missing

    def _run(self, call: CallRequest, wanted: _Wanted, word: int, end: float) -> None:
        """Run `call` on the latest block, with `word` in every unknown slot. Raise `_Enough` at the thread's CPU time `end`."""

        def meter() -> None:
            if time.thread_time() >= end:
                raise _Enough

        executor = self._executor
        origin = _TrialOrigin(executor.shard, self._origin.remotes, self._origin.first, wanted, word)
        reader = ForkReader(executor.store.database, origin)
        engine = FastEngine(executor.parameters, executor.shard, reader, replay_function(executor.parameters))
        free_call = msgspec.structs.replace(call, gas_price=big(0))
        with suppress(InvalidQuery, InvalidTransaction, OriginFailed):
            environment, request = CallSimulator(executor, ShardReader(executor)).prepare("latest", free_call, meter)
            engine.call(environment.state_root, environment.context, request, meter)
