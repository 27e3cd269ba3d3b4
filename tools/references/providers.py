"""Generates the reference of forks' providers from the table of causes."""

from __future__ import annotations

from shardnet.dev.fork import causes
from shardnet.dev.fork.causes import Cause
from tools.references.markdown import page, table

_INTRODUCTION = """\
# Provider failures

A [fork](../guide/forks.md) reads the other chain from a *provider*, the server at `--fork-url`. If a request fails,
the cause decides whether `dev` retries it. Providers report one cause in many forms, so `dev` looks for it in the error's
text, then the HTTP status, then the JSON-RPC code. A null result where a value must exist means that the node lacks the block."""
_COLUMNS = """\
- **Retries** are counted since the last result arrived. `--retries` replaces every number but 0. The pause starts at `--fork-retry-backoff`
  and doubles up to 4 s. A `Retry-After` header holds back all requests. If it exceeds `--timeout`, the request fails at once.
- **Fallbacks** request the same data in another way, and do not count as retries. `dev` tries a smaller batch, unless the provider has
  served the failed size before. It halves a size that keeps failing. It can also name a block by its number instead of its hash.
- **Cache:** if the forked block is cached, a start or reset continues offline after this many retries. "no" means that it fails instead.
  Cached data never needs a request.
- **Passed on:** a client that requests history from before the fork gets the provider's own JSON-RPC error. Every other failure is
  error -32005, with the advice.

With `--fork-prefetch`, `dev` requests a call's access list. That only saves time, so this request is not retried.

## The right block

A provider's node may lag or have had a reorg, and then return the state of another block. Naming the block by its hash prevents that, but
a provider may ignore the hash. So `dev` relies on it only after the provider has refused a hash that does not exist. Otherwise it names the
block by number, requests that block in the same batch, and discards the batch if the hash is wrong. An empty result of history is requested
twice before it is cached. Values are not proven, so a provider that also ignores block numbers goes unnoticed."""


def _row(cause: Cause) -> list[str]:
    cache = "no" if cause.retries_before_cache is None else str(cause.retries_before_cache)
    fallbacks = ", ".join(each.value for each in cause.fallbacks)
    return [cause.summary, str(cause.retries), fallbacks, cache, "yes" if cause.is_passed_on else "", cause.advice]


def render() -> str:
    """Return the page."""
    rows = [_row(each) for each in vars(causes).values() if isinstance(each, Cause)]
    return page(_INTRODUCTION, table(["the provider", "retries", "fallbacks", "cache", "passed on", "advice"], rows), _COLUMNS)
