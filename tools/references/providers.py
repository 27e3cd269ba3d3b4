"""Generates the reference of forks' providers from the table of causes."""

from __future__ import annotations

from shardnet.dev.fork import causes
from shardnet.dev.fork.causes import Cause
from tools.references.markdown import page, table

_INTRODUCTION = """\
# Provider failures

A [fork](../guide/forks.md) judges each failure of its provider by the cause. It finds the cause from the error's
text, then the HTTP status, then the JSON-RPC code. A null result where a value must exist means that the node lacks the block."""
_COLUMNS = """\
- **Retries** are counted since the last progress. `--retries` replaces every number but 0. The pause starts at `--fork-retry-backoff` and
  doubles up to 4 s. `Retry-After` holds back all requests. If it exceeds `--timeout`, the request fails at once.
- **Fallbacks** do not count as retries. A smaller batch is tried unless the provider has served the failed size before, and a size that
  keeps failing is halved. A block number replaces a block hash.
- **Cache:** a start or reset at a cached block goes on offline after this many retries. Cached data never needs a request.
- **Passed on:** a request for history before the fork gets the provider's own JSON-RPC error. Every other failure is error -32005, with
  the advice.

An access list only saves time, so its request is not retried.

## The right block

State is requested by block hash only after the provider has refused a hash that does not exist. Every other batch also requests the
forked block, and is discarded unless its hash is right. An empty result of history is requested twice before it is cached. Values are not
proven, so a provider that ignores block numbers too goes unnoticed."""


def _row(cause: Cause) -> list[str]:
    cache = "no" if cause.retries_before_cache is None else str(cause.retries_before_cache)
    fallbacks = ", ".join(each.value for each in cause.fallbacks)
    return [cause.summary, str(cause.retries), fallbacks, cache, "yes" if cause.is_passed_on else "", cause.advice]


def render() -> str:
    """Return the page."""
    rows = [_row(each) for each in vars(causes).values() if isinstance(each, Cause)]
    return page(_INTRODUCTION, table(["the provider", "retries", "fallbacks", "cache", "passed on", "advice"], rows), _COLUMNS)
