"""Defines `Persona`, the base class of validators that misbehave on purpose.

A persona wraps an honest consensus core, which is unaware of it. It can change the core's output, change responses to peers, and delay
gossip. It signs only with its own node's keys. The daemon and the simulator run the same personas.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Protocol, TypeVar

from node.core.core import Core
from node.core.effects import Effect, Publish
from node.faults.personas.second_blocks import BuildBoth, SecondBlocks
from p2p.messages import ConsensusBatch
from p2p.topics import Topic
from primitives.votes import Vote, VoteKind, vote_signing_root

LEAKED_SHARE = 0.3
"""Probability that a misbehaving validator leaks a withheld vote or block to half of the nodes. Used only in the simulator."""
_Item = TypeVar("_Item")


class RandomSource(Protocol):
    """A source of randomness with the methods of `random.Random`."""

    def random(self) -> float: ...

    def randint(self, a: int, b: int, /) -> int: ...

    def choice(self, seq: Sequence[_Item], /) -> _Item: ...

    def sample(self, population: Sequence[_Item], k: int, /) -> list[_Item]: ...


@dataclass(frozen=True, slots=True)
class Send:
    """A gossip message to publish with a delay, or to only some nodes."""

    publish: Publish
    delay_ms: int = 0
    """Delay in milliseconds, in addition to the network's own."""
    withheld: frozenset[int] = frozenset()
    """Validators whose nodes must not receive the message. Only the simulator honours this, because real gossip reaches everyone."""


Action = Effect | Send | BuildBoth
"""An action of a misbehaving validator: a normal `Effect`, a delayed or selective `Send`, or `BuildBoth` for two conflicting blocks."""


class Persona:
    """Base class for misbehaving validators. It behaves honestly; subclasses override the hooks that they need."""

    def __init__(self, core: Core, chance: RandomSource, *, can_choose: bool = False) -> None:
        """Wrap an honest consensus core. Set `can_choose` if the sender can select the recipients of its gossip, as in the simulator."""
        self._core = core
        self._chance = chance
        self._can_choose = can_choose
        self._genesis = core.context.genesis
        self._scheme = core.context.scheme
        self._seconds = SecondBlocks()

    def alter(self, effect: Effect) -> Iterator[Action]:
        """Yield what this misbehaving validator does in place of `effect`, the action that an honest node would take."""
        if isinstance(effect, Publish) and isinstance(effect.message, ConsensusBatch):
            yield from self.say(effect, effect.message)
        else:
            yield effect

    def say(self, honest: Publish, batch: ConsensusBatch) -> Iterator[Action]:
        """Yield the actions that broadcast this validator's consensus messages. A subclass may override this to misbehave."""
        yield honest

    def answer(self, request: bytes, honest: bytes) -> bytes:
        """Return the response to a peer's request. A subclass may falsify the honest one. Empty bytes mean "not found"."""
        return honest

    def lag_ms(self) -> int:
        """Return the delay before the next incoming gossip message reaches the core, in milliseconds."""
        return 0

    # -- helpers for subclasses

    def is_own(self, vote: Vote) -> bool:
        """Return whether one of this node's validators cast the vote."""
        return self._scheme.can_sign(vote.validator)

    def vote(self, like: Vote, kind: VoteKind, root: bytes) -> Vote:
        """Return a newly signed copy of a vote, with a different kind or block root."""
        message = vote_signing_root(self._genesis.parameters.fork_version, self._genesis.root, like.instance, like.view, kind, root)
        return Vote(like.instance, like.view, kind, root, like.validator, self._scheme.sign(like.validator, message))

    def halves(self) -> tuple[frozenset[int], frozenset[int]]:
        """Split all validators into two random halves."""
        everyone = range(len(self._genesis.validators))
        some = frozenset(self._chance.sample(everyone, len(everyone) // 2))
        return some, frozenset(everyone) - some

    def leaks(self) -> bool:
        """Decide at random whether half of the nodes get a message that this validator withholds. Always False outside the simulator."""
        return self._can_choose and self._chance.random() < LEAKED_SHARE


def publish(topic: Topic, batch: ConsensusBatch) -> Iterator[Publish]:
    """Yield an effect that publishes the batch, unless the batch is empty."""
    if batch != ConsensusBatch():
        yield Publish(topic, batch)
