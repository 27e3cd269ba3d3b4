"""One call of `explore`: watches the real chains, and runs the searches over states that the kit asks for."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

import trio

from node.backend.values import HeadMoved
from node.executors.requests.reads import Code
from node.rpc.context import Context, Method
from primitives.errors import ShardnetError
from primitives.headers import ShardHeader
from primitives.support.log_events import LogEvent
from shard.engine.encoding import bloom_bits
from shardnet.client.abis import Abis
from shardnet.dev.exploring.blind_spots import BlindSpots
from shardnet.dev.exploring.conversation import Conversation
from shardnet.dev.exploring.errors import Unsupported
from shardnet.dev.exploring.readers import BlockReaders
from shardnet.dev.exploring.states.closures import NotRepeatable
from shardnet.dev.exploring.states.records import Plan
from shardnet.dev.exploring.states.search import StateSearch
from shardnet.dev.exploring.states.summary import Report, report
from shardnet.dev.exploring.unrelayed import TOPICS, UnrelayedMessages
from shardnet.dev.holding import LISTED_PER_CHANNEL_MAX
from shardnet.dev.network import DevNetwork

_MASKS = [bloom_bits(topic) for topic in TOPICS]
_LOG = logging.getLogger("shardnet.dev")


class Session:
    """Call `close` at the end."""

    def __init__(self, id: int, snapshot: int, network: DevNetwork, abis: Callable[[], Abis]) -> None:
        """`snapshot` is the one that the kit has taken before its search. `abis` returns the project's ABIs, and is called in a thread."""
        self.id = id
        self.snapshot = snapshot
        self.closed = trio.Event()
        self.conversation = Conversation()
        self.search: StateSearch | None = None
        """The search over states, while it runs."""
        self.plan: Plan | None = None
        """The plan of the latest search over states."""
        self._has_reported = False
        self._network = network
        self._abis = abis
        self._scope = trio.CancelScope()
        self._readers = BlockReaders({shard: chain.tree.head.info.height for shard, chain in network.core.shards.items()})
        self._unrelayed = UnrelayedMessages()
        for shard, executor in network.executors.items():
            executor.watch_block_reads(partial(self._readers.note_read, shard))

    def close(self) -> None:
        """Stop watching and searching."""
        self.closed.set()
        self.search = None
        self._scope.cancel()
        for executor in self._network.executors.values():
            executor.watch_block_reads(None)

    def note_head(self, event: HeadMoved) -> None:
        """Look at a new real block of a shard."""
        self._readers.note_block(event.chain, event.number)
        bloom = int.from_bytes(ShardHeader.decode(event.header).logs_bloom)
        if any(bloom & mask == mask for mask in _MASKS):
            for logs in self._network.executors[event.chain].logs_by_transaction(event.hash):
                self._unrelayed.note_transaction(event.chain, logs)

    async def cautions(self) -> list[str]:
        """Return a sentence for each blind spot of the search that the scenario has touched, unless a report had them."""
        return [] if self._has_reported else await self._cautions()

    async def _cautions(self) -> list[str]:
        unrelayed = self._unrelayed.cautions()
        if not self._readers.has_cautions:
            return unrelayed
        return await trio.to_thread.run_sync(lambda: self._readers.cautions(self._abis())) + unrelayed

    def begin_search(self, plan: Plan) -> bool:
        """Prepare for `search_states`. Return False if a search is running, or if the kit has only repeated its request."""
        if self.plan is not None and (plan == self.plan or not self.conversation.is_finished):
            return False
        self.plan = plan
        self.conversation = Conversation()
        self._scope = trio.CancelScope()
        return True

    async def search_states(self, plan: Plan, methods: Mapping[str, Method], context: Context) -> None:
        """Run the search, and give the kit its result."""
        with self._scope:
            reply: dict[str, Any]
            try:
                reply = {"report": await self._search(plan, methods, context)}
            except (Unsupported, ShardnetError) as error:
                reply = {"refusal": str(error)}
            except NotRepeatable as error:
                reply = {"unrepeatable": error.closure._asdict()}
            except Exception:
                _LOG.exception(LogEvent("rpc_fault", method="dev_searchStates"))
                reply = {"refusal": "of an internal error, which the output of shardnet dev shows"}
            self.conversation.finish(reply)

    async def _search(self, plan: Plan, methods: Mapping[str, Method], context: Context) -> Report:
        network = self._network
        await network.wait_for_rest()
        held = await network.backend.controls.held_messages()
        if len(held) >= LISTED_PER_CHANNEL_MAX:
            raise Unsupported(f"{LISTED_PER_CHANNEL_MAX} or more messages are held")
        if any(map(len, network.core.pools.values())):
            raise Unsupported("a transaction waits in the pool")
        search = StateSearch(plan, network, methods, context, BlindSpots(self._readers, self._unrelayed), self.conversation.ask_kit)
        self.search = search
        try:
            ending = await search.run(held)
        finally:
            self.search = None
        if ending == "time":
            network.metrics.limit_hit("search_seconds_max")
        elif ending == "memory":
            network.metrics.limit_hit("search_megabytes_max")
        failing = [target for target, has_succeeded in search.moves.tally.targets.items() if not has_succeeded]
        codes = {each: await self._code(each.shard, each.address) for each in failing}
        found = await trio.to_thread.run_sync(lambda: report(search, ending, self._readers, codes, self._abis()))
        found.summary += await self._cautions()
        self._has_reported = True
        return found

    async def _code(self, shard: int, address: bytes) -> bytes:
        code = await self._network.executors[shard].request(Code("latest", address))
        return code or b""
