"""One call of `explore` on the event loop: prepares the network, serves the search's thread, and restores the network however it ends."""

from __future__ import annotations

import logging
import secrets
from collections.abc import Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, cast

import trio
from msgspec import structs

from node.backend.values import HeadMoved
from node.executors.requests.reads import Code
from node.rpc.context import Context, Method
from primitives.errors import ShardnetError, UserError
from primitives.headers import ShardHeader
from primitives.support.log_events import LogEvent
from shard.engine.encoding import bloom_bits
from shardnet.client.abis import Abis
from shardnet.client.api.explore import ClosureTask, Result, Scenario, Task
from shardnet.client.rpc import CallRefused, ShardClient
from shardnet.dev.controls import DevControls
from shardnet.dev.exploring.asserts import error_shows_assert
from shardnet.dev.exploring.blind_spots import BlindSpots
from shardnet.dev.exploring.conversation import Conversation
from shardnet.dev.exploring.errors import Unsupported
from shardnet.dev.exploring.explore import Exploration
from shardnet.dev.exploring.host import Judge
from shardnet.dev.exploring.kit import Performed, ShardRequest
from shardnet.dev.exploring.local import LocalClient
from shardnet.dev.exploring.model.network import origins_of
from shardnet.dev.exploring.readers import BlockReaders
from shardnet.dev.exploring.spelling import SPELLINGS
from shardnet.dev.exploring.states.records import Closure, Plan, Verdict
from shardnet.dev.exploring.states.search import StateSearch
from shardnet.dev.exploring.states.summary import Report, report
from shardnet.dev.exploring.unrelayed import TOPICS, UnrelayedMessages
from shardnet.dev.holding import LISTED_PER_CHANNEL_MAX
from shardnet.dev.network import DevNetwork

REQUESTS_RECORDED_MAX = 10_000
"""Maximum number of requests of one step or check in which the search looks for mistakes."""
_MASKS = [bloom_bits(topic) for topic in TOPICS]
_LOG = logging.getLogger("shardnet.dev")


class Session:
    """The `Host` of an `Exploration`. Start `run` as a task."""

    def __init__(
        self, scenario: Scenario, network: DevNetwork, abis: Callable[[], Abis], context: Context, plain: Mapping[str, Method]
    ) -> None:
        """`abis` returns the project's ABIs. `context` is that of any shard, and `plain` has its methods without waits for the chains."""
        self.id = secrets.token_hex(8)
        self.conversation = Conversation()
        self.ended = trio.Event()
        """Set once the network is restored."""
        stopped = "shardnet dev has stopped during the search: start it again, and repeat the test"
        self.result = Result(problem=SPELLINGS[scenario.language].error(stopped))
        """Only a shutdown of `dev` ends the session without replacing this."""
        self.search: StateSearch | None = None
        """The search over states, while it runs."""
        self._progress = ""
        self._requests: list[ShardRequest] | None = None
        """The requests of the closure that is running on the real chains."""
        self._spelling = SPELLINGS[scenario.language]
        self._network = network
        self._controls = cast(DevControls, network.backend.controls)
        self._abis = abis
        self._context = context
        self._plain = plain
        self._scope = trio.CancelScope()
        self._client = LocalClient(context)
        self._readers = BlockReaders({shard: chain.tree.head.info.height for shard, chain in network.core.shards.items()})
        self._unrelayed = UnrelayedMessages()
        self.shards: Sequence[ShardClient] = [ShardClient(self._client, shard) for shard in network.executors]
        self.allows_skips = any(origin.can_skip_calls for origin in origins_of(network))
        self._exploration = Exploration(scenario, self)

    @property
    def progress(self) -> str:
        if self.search is None:
            return self._progress
        walk = self.search.walk
        return f"explore: states searched: {len(walk.states):,}, outcomes failed: {walk.failed_outcomes:,}"

    async def run(self) -> None:
        """Explore, and give the kit its result."""
        try:
            with self._scope:
                self.result = await self._explore()
            if self._scope.cancelled_caught:
                self.result = Result(note=self._exploration.interruption())
        except UserError as error:
            self.result = Result(problem=self._spelling.error(str(error)))
        except Exception:
            _LOG.exception(LogEvent("rpc_fault", method="dev_continueExploring"))
            self.result = Result(problem=self._spelling.error("explore() met an internal error: see the output of shardnet dev"))
        finally:
            self.conversation.finish(self.result)
            self.ended.set()

    async def stop(self) -> None:
        """End the search if it is running, and wait until the network is restored."""
        self._scope.cancel()
        await self.ended.wait()

    def watch(self, name: str, method: Method, context: Context, arguments: list[object]) -> Coroutine[Any, Any, object]:
        """Serve a request from the real chains, and record it if a step or check is running."""
        if self._requests is None or len(self._requests) >= REQUESTS_RECORDED_MAX:
            return method.handler(context, arguments)
        return _recorded(self._requests, ShardRequest(context.chain, name, arguments), method, context)

    def note_head(self, event: HeadMoved) -> None:
        """Look at a new real block of a shard."""
        self._readers.note_block(event.chain, event.number)
        bloom = int.from_bytes(ShardHeader.decode(event.header).logs_bloom)
        if any(bloom & mask == mask for mask in _MASKS):
            for logs in self._network.executors[event.chain].logs_by_transaction(event.hash):
                self._unrelayed.note_transaction(event.chain, logs)

    async def _explore(self) -> Result:
        call = self._client.call
        if not await call("dev_getAutomine") or await call("dev_getIntervalMining"):
            raise UserError("explore() cannot run with manual or interval mining: use shardnet dev with automine and without --block-time")
        snapshot = await call("evm_snapshot")
        try:
            for shard, executor in self._network.executors.items():
                executor.watch_block_reads(partial(self._readers.note_read, shard))
            await call("dev_holdMessages", True)
            await call("anvil_setLoggingEnabled", False)  # Thousands of transactions would bury the report.
            return await trio.to_thread.run_sync(self._run_exploration)
        finally:
            for executor in self._network.executors.values():
                executor.watch_block_reads(None)
            with trio.CancelScope(shield=True), suppress(CallRefused):
                await self._controls.release_clock()
                await call("anvil_setLoggingEnabled", True)
                if not self._exploration.keeps_chains:
                    await call("evm_revert", snapshot)

    # -- the `Host`, whose methods run in the search's thread

    def _run_exploration(self) -> Result:
        result = self._exploration.run()
        if result.coverage is None or result.failed is not None or not self._readers.has_cautions:
            return result
        return structs.replace(result, cautions=tuple(self._readers.cautions(self._abis())))

    def perform(self, task: Task) -> Performed:
        return trio.from_thread.run(self._perform, task)

    def show(self, progress: str) -> None:
        self._progress = progress

    @contextmanager
    def equal_times(self) -> Iterator[None]:
        trio.from_thread.run(self._controls.freeze_clock)
        try:
            yield
        finally:
            trio.from_thread.run(self._controls.release_clock)

    def search_states(self, plan: Plan, judge: Judge) -> Report:
        try:
            return trio.from_thread.run(self._search_states, plan, judge)
        except ShardnetError as error:
            raise Unsupported(str(error)) from error

    def has_time_readers(self) -> bool:
        return self._readers.has_time_readers

    def unrelayed(self) -> list[str]:
        return trio.from_thread.run_sync(self._unrelayed.cautions)

    async def _perform(self, task: Task) -> Performed:
        requests: list[ShardRequest] = []
        self._requests = requests
        try:
            answer = await self.conversation.ask(task)
        finally:
            self._requests = None
        return Performed(self.conversation.number, answer, requests)

    async def _search_states(self, plan: Plan, judge: Judge) -> Report:
        async def ask_kit(closure: Closure) -> Verdict:
            task = ClosureTask(*closure, keeps_error=False)
            answer = await self.conversation.ask(task)
            return judge(task, self.conversation.number, answer)

        network = self._network
        await network.wait_for_rest()
        held = await self._controls.held_messages()
        self._require_support(len(held))
        search = StateSearch(plan, network, self._plain, self._context, BlindSpots(self._readers, self._unrelayed), ask_kit)
        self.search = search
        try:
            ending = await search.run(held)
        finally:
            self.search = None
        await self.conversation.wait_for_kit()
        if ending == "states":
            network.metrics.limit_hit("search_states_max")
        elif ending == "time":
            network.metrics.limit_hit("search_seconds_max")
        elif ending == "memory":
            network.metrics.limit_hit("search_megabytes_max")
        codes = {}
        for target, has_succeeded in search.moves.tally.targets.items():
            if not has_succeeded:
                code = await network.executors[target.shard].request(Code("latest", target.address))
                codes[target] = code or b""
        found = await trio.to_thread.run_sync(lambda: report(search, ending, self._readers, codes, self._abis()))
        if ending == "complete" and not found.failures and not plan.advance_clock:
            return found._replace(depends_on_time=await search.depends_on_time())
        return found

    def _require_support(self, held_count: int) -> None:
        """Raise Unsupported if the model cannot start from the present state of the network."""
        if self._network.forks.remotes:
            raise Unsupported("the network forks another chain")
        if any(stream.logs for stream in self._context.hub.streams.values()):
            raise Unsupported("a client has subscribed to logs, and would get none")
        if held_count >= LISTED_PER_CHANNEL_MAX:
            raise Unsupported(f"{LISTED_PER_CHANNEL_MAX} or more messages are held")
        if any(map(len, self._network.core.pools.values())):
            raise Unsupported("a transaction waits in the pool")


async def _recorded(requests: list[ShardRequest], request: ShardRequest, method: Method, context: Context) -> object:
    place = len(requests)
    requests.append(request)
    try:
        return await method.handler(context, request.params)
    except Exception as error:
        requests[place] = request._replace(shows_assert=error_shows_assert(error))
        raise
