"""Words the error of a command that ends after it has sent a transaction."""

from __future__ import annotations

import re

from primitives.errors import UserError
from shardnet.client.rpc import CallRefused, Unreachable
from shardnet.client.scripts.forge import ScriptFailed
from shardnet.client.sender import NotCompleted, TransactionDropped, TransactionFailed
from shardnet.client.sent.guard import Guard

_RETRY_ADVICE = re.compile(
    r"[:,;] (?:or |so |and )?"
    r"(?:try again|retry (?:later|once|in)|run the command again|repeat the request|send the same signed transaction|nothing was sent"
    r"|choose another node)"
    r"[^:;()]{0,200}?(?= \(|[:;)]|$)"
)
"""A clause that invites the user to repeat a request. Nodes and the client write it without knowing that a transaction was sent.

Its length is bounded, so that the search takes linear time on any message of a server.
"""


def without_retry_advice(message: str) -> str:
    """Return an error message without the clauses that advise a retry."""
    return _RETRY_ADVICE.sub("", message)


def notice(guard: Guard, problem: str = "") -> str | None:
    """Return a sentence that says what was sent, whether to repeat the command, and how to check. Return None if nothing was sent.

    The sentence will follow the text `problem`, and does not repeat a command from it.
    """
    newest = guard.unconfirmed or guard.last
    if newest is None:
        return None
    fact = f"{newest.name} {'may have been sent' if guard.unconfirmed else 'was sent'}"
    if guard.is_resumable:
        return f"{fact}, so do not repeat the command until it is mined, after which the command does only what is missing: {newest.check}"
    if guard.first is not None and guard.first is not newest:
        others = guard.count - (1 if guard.unconfirmed else 2)
        fact += f" after {guard.first.name}" + (f" and {others} more" if others else "")
    follow_up = f", and finish with {guard.follow_up}" if guard.follow_up not in problem else ""
    return f"{fact}, so do not repeat the command: {newest.check}{follow_up}"


def explain(guard: Guard, error: UserError) -> str | None:
    """Return the message with which a command ends in place of `error`, or None if the error needs no change."""
    sentence = notice(guard, str(error))
    if sentence is None or not _invites_repetition(guard, error):
        return None
    return f"{without_retry_advice(str(error))}; {sentence}"


def _invites_repetition(guard: Guard, error: UserError) -> bool:
    """Return False if the error reports a known outcome, such as a revert, or if the command can be repeated immediately."""
    if guard.has_given_up or guard.unconfirmed is not None or isinstance(error, Unreachable):
        return True
    if guard.is_resumable:
        return False
    # The failure or rejection of a later transaction does not undo the earlier ones.
    if isinstance(error, TransactionDropped | TransactionFailed):
        return guard.count > 1
    return not isinstance(error, NotCompleted | ScriptFailed) or isinstance(error.__cause__, CallRefused | Unreachable)
