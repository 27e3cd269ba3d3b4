"""Computes the effects of steps and checks. The kit runs one only if no earlier run tells its effect."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial

from msgspec import structs

from shardnet.dev.exploring.states.arrivals import Role
from shardnet.dev.exploring.states.effects import MEMO_BYTES, Stage
from shardnet.dev.exploring.states.read_tree import ReadTree
from shardnet.dev.exploring.states.records import Closure, Effect, Verdict, World
from shardnet.dev.exploring.states.serving import ModelServer, Recording, Request

FIRST_SAMPLES = 4
"""Number of a closure's first runs that are repeated. So are its 8th, its 16th, and so on."""
AskKit = Callable[[Closure], Awaitable[Verdict]]
"""A function that lets the kit run a closure, and returns its verdict."""


class NotRepeatable(Exception):
    """Raised when a closure has had two different effects in one state."""

    def __init__(self, closure: Closure) -> None:
        self.closure = closure


@dataclass(slots=True)
class _Memo:
    """The earlier runs of one closure."""

    effects: dict[tuple[int, ...], dict[object, Effect]] = field(default_factory=dict)
    """The effects by the shards that a run has addressed, and then by the clock and those shards' versions."""
    reads: ReadTree = field(default_factory=ReadTree)
    runs: int = 0
    samples: list[tuple[World, Effect]] = field(default_factory=list)
    """The first runs, and then ever fewer. They are repeated at the end."""


class Closures:
    """Assumes that a closure depends only on the responses that it gets, and tests that assumption. It ignores a step's `shard`."""

    def __init__(self, stage: Stage, server: ModelServer, ask_kit: AskKit) -> None:
        self._stage = stage
        self._server = server
        self._ask_kit = ask_kit
        self._memos: dict[Closure, _Memo] = defaultdict(_Memo)
        self._responses: dict[object, bytes] = {}
        self.recording: Recording | None = None
        """The requests of the closure that the kit is running, if any."""
        self.methods: set[str] = set()
        """All methods that closures have called."""

    async def effect(self, world: World, closure: Closure) -> Effect:
        memo = self._memos[closure]
        for shards, effects in memo.effects.items():
            if (effect := effects.get(_inputs(world, shards))) is not None:
                return effect
        if (verdict := await memo.reads.find(partial(self._response, world, _role_of(closure)))) is not None:
            return Effect((), world.clock, (), verdict)
        effect, recording = await self._run(world, closure)
        shards = tuple(sorted({request.shard for request in recording.responses}))
        memo.effects.setdefault(shards, {})[_inputs(world, shards)] = effect
        if not recording.has_written:
            memo.reads.add(recording.responses, effect.verdict)
            self._stage.count_memo(sum(MEMO_BYTES + len(response) for response in recording.responses.values()))
        memo.runs += 1
        if memo.runs <= FIRST_SAMPLES or memo.runs.bit_count() == 1:
            memo.samples.append((world, effect))
        if memo.runs == 1:
            await self._repeat(closure, world, effect)
        return effect

    async def repeat_samples(self) -> None:
        """Run some earlier runs again. Raise NotRepeatable if an effect has changed.

        Each closure runs before those that preceded it in the search. If they pass it a variable, that then comes from another state.
        """
        memos = list(self._memos.items())[::-1]
        for turn in range(max((len(memo.samples) for _, memo in memos), default=0) + 1):
            for closure, memo in memos:
                await self._repeat(closure, *memo.samples[turn % len(memo.samples)])

    async def _repeat(self, closure: Closure, world: World, effect: Effect) -> None:
        again, _ = await self._run(world, closure)
        if again != effect:
            raise NotRepeatable(closure)

    async def _run(self, world: World, closure: Closure) -> tuple[Effect, Recording]:
        self._stage.enter(world, role=_role_of(closure))
        recording = Recording()
        self.recording = recording
        try:
            verdict = await self._ask_kit(closure)
        finally:
            self.recording = None
        async with self._server.lock:  # A request that the closure has not awaited may still be running.
            pass
        self._stage.require_same_keys()
        if recording.refusal is not None:
            raise recording.refusal
        if closure.kind == "step" and (recording.shows_assert or await self._server.has_mined_failed_assert()):
            verdict = structs.replace(verdict, asserted=True)
        self.methods.update(request.method for request in recording.responses)
        return self._stage.effect(verdict), recording

    async def _response(self, world: World, role: Role, request: Request) -> bytes:
        key = (request, role, world.shards[request.shard], world.clock)
        if key not in self._responses:
            self._stage.enter(world, role=role)
            self._responses[key] = await self._server.response(request)
            self._stage.count_memo(len(self._responses[key]))
            self._stage.require_same_keys()
        return self._responses[key]


def _role_of(closure: Closure) -> Role:
    return "final" if closure.kind == "invariant" else "ordinary"


def _inputs(world: World, shards: tuple[int, ...]) -> tuple[object, ...]:
    return world.clock, *[world.shards[shard] for shard in shards]
