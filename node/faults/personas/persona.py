"""What a persona can change: the effects of its node's core, the answers to peers, and when gossip arrives.

The core behind a persona is the honest one and does not know about it. A persona signs with its own node's keys only.
The daemon (node/driver/loop.py) and the simulator (shardnet/simulator/node.py) drive the same personas.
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
"""Share of its messages that a withholder sends to half of the nodes, where the network can do that."""
_Item = TypeVar("_Item")


class RandomSource(Protocol):
    """A source of randomness with the methods of `random.Random`."""

    def random(self) -> float:
        """Returns a number from 0 to 1, without 1."""

    def randint(self, a: int, b: int, /) -> int:
        """Returns an integer from `a` to `b`, both included."""

    def choice(self, seq: Sequence[_Item], /) -> _Item:
        """Returns one of the items."""

    def sample(self, population: Sequence[_Item], k: int, /) -> list[_Item]:
        """Returns `k` different items."""


@dataclass(frozen=True, slots=True)
class Send:
    """A published message with a delay, or for some nodes only."""

    publish: Publish
    delay_ms: int = 0
    """On top of the network's own delay."""
    withheld: frozenset[int] = frozenset()
    """Validators whose nodes do not receive it. Gossip reaches every node, so the daemon ignores this."""


Action = Effect | Send | BuildBoth
"""What a driver carries out for a persona."""


class Persona:
    """An honest node. Subclasses override what they change."""

    def __init__(self, core: Core, chance: RandomSource, *, can_choose: bool = False) -> None:
        """Wraps a core.

        Args:
            core: the node's honest core.
            chance: where the persona's randomness comes from.
            can_choose: whether the network can send a message to some nodes only.
        """
        self._core, self._chance, self._can_choose = core, chance, can_choose
        self._genesis, self._scheme = core.context.genesis, core.context.scheme
        self._seconds = SecondBlocks()

    def alter(self, effect: Effect) -> Iterator[Action]:
        """Yields what happens in place of an effect of the core."""
        if isinstance(effect, Publish) and isinstance(effect.message, ConsensusBatch):
            yield from self.say(effect, effect.message)
        else:
            yield effect

    def say(self, honest: Publish, batch: ConsensusBatch) -> Iterator[Action]:
        """Yields what is sent in place of a batch of consensus messages."""
        yield honest

    def answer(self, request: bytes, honest: bytes) -> bytes:
        """Returns the encoded answer to a peer's encoded request, in place of the honest one. Empty: no answer."""
        return honest

    def lag_ms(self) -> int:
        """Returns how late the next gossip message reaches the core."""
        return 0

    # -- what personas are made of

    def is_own(self, vote: Vote) -> bool:
        """Returns whether a validator of this node cast the vote."""
        return self._scheme.can_sign(vote.validator)

    def vote(self, like: Vote, kind: VoteKind, root: bytes) -> Vote:
        """Returns a signed vote of the same validator in the same view."""
        message = vote_signing_root(self._genesis.parameters.fork_version, self._genesis.root, like.instance, like.view, kind, root)
        return Vote(like.instance, like.view, kind, root, like.validator, self._scheme.sign(like.validator, message))

    def halves(self) -> tuple[frozenset[int], frozenset[int]]:
        """Returns all validators in two random halves."""
        everyone = range(len(self._genesis.validators))
        some = frozenset(self._chance.sample(everyone, len(everyone) // 2))
        return some, frozenset(everyone) - some

    def leaks(self) -> bool:
        """Returns whether half of the nodes receive what is withheld from the others."""
        return self._can_choose and self._chance.random() < LEAKED_SHARE


def publish(topic: Topic, batch: ConsensusBatch) -> Iterator[Publish]:
    """Yields the batch as a message, unless it is empty."""
    if batch != ConsensusBatch((), (), (), (), ()):
        yield Publish(topic, batch)
