"""Reads the outcome of a transaction and of its messages."""

from __future__ import annotations

from primitives.api.outcomes import CausedMessage, Outcome
from primitives.errors import UserError
from shardnet.client.api.reading import Caller, read_optional
from shardnet.client.rpc import CallRefused

_METHOD_UNKNOWN = -32601


class OutdatedNode(UserError):
    """Raised when the node's release is older than shard_getOutcome."""


def get_outcome(rpc: Caller, name: str, *, from_origin: bool = True) -> Outcome | None:
    """Return the outcome that contains a transaction or message, or None if the node knows neither.

    Without `from_origin`, the outcome of a message starts at that message.
    """
    try:
        return read_optional(rpc, "shard_getOutcome", Outcome, name, from_origin)
    except CallRefused as error:
        if error.code == _METHOD_UNKNOWN:
            raise OutdatedNode("the node lacks the method shard_getOutcome, so upgrade it to this client's release") from error
        raise


def get_caused(rpc: Caller, name: str) -> list[CausedMessage]:
    """Return the messages that a transaction has caused, or a message followed by those that it has caused. The list may be empty."""
    outcome = get_outcome(rpc, name, from_origin=False)
    return [] if outcome is None else outcome.messages


class KnownMessages:
    """A cache of the messages in outcomes. It makes another request only for a part that is missing or has not run yet."""

    def __init__(self, rpc: Caller) -> None:
        self._rpc = rpc
        self._messages: dict[str, CausedMessage] = {}
        self._children: dict[str | None, dict[str, None]] = {}

    def add(self, outcome: Outcome | None) -> None:
        """Cache the messages of an outcome."""
        if outcome is None:
            return
        messages = outcome.messages
        for message in messages:
            if message.status != "unchecked" or message.id not in self._messages:
                self._messages[message.id] = message
        # An outcome that starts at a message lacks that message's siblings.
        for message in messages[1:] if outcome.origin is None else messages:
            self._children.setdefault(message.parent, {})[message.id] = None

    def cached(self, id: str) -> CausedMessage | None:
        """Return a message as it was last reported, or None."""
        return self._messages.get(id)

    def current(self, id: str) -> CausedMessage | None:
        """Return a message with its present status, or None if the node does not know it."""
        if id not in self._messages or not self._messages[id].has_run:
            self.add(get_outcome(self._rpc, id, from_origin=False))
        return self._messages.get(id)

    def sent_by(self, hash: str) -> list[CausedMessage] | None:
        """Return the messages of a transaction or delivery that has sent some. Return None if the node does not report them yet."""
        if hash not in self._children:
            self.add(get_outcome(self._rpc, hash, from_origin=False))
        return [self._messages[id] for id in self._children[hash]] if hash in self._children else None
