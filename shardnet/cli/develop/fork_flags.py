"""The flags with which `shardnet dev` and `shardnet-anvil` fork other chains."""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import partial

import click

from shardnet.cli.develop.anvil_flags import Decorator, capped_number
from shardnet.cluster.layout import SHARDS_MAX
from shardnet.dev.settings import FORK_BACKOFF_MS, FORK_TIMEOUT_MS, ForkOption

_FORK = re.compile(r"(?:([0-9]{1,9})=)?(.*?)(?:@([0-9]{1,15}))?", re.DOTALL)
_OTHER_BLOCK = re.compile(r"@(latest|finalized|safe|pending|earliest|0x[0-9a-f]*|[-0-9_,]*|\$\{?\w+\}?)$", re.IGNORECASE)
"""Matches an unsupported `@BLOCK` suffix of a fork URL, which would otherwise be taken for a host name or part of an API key."""
_HEADER = re.compile(r"\s*([-!#$%&'*+.^_`|~0-9A-Za-z]+)[ \t]*:[ \t]*([!-~][\t -~]*)\s*")
_OWN_HEADERS = re.compile("content-length|transfer-encoding|accept-encoding|connection|upgrade|sec-websocket-.*", re.IGNORECASE)
_NUMBER_MAX = 10**9


def _headers(context: click.Context, option: click.Parameter, texts: Sequence[str]) -> tuple[tuple[str, str], ...]:
    """Return the name and the value of each --fork-header. Errors quote nothing, because any part may be a key."""
    matches = [match for match in map(_HEADER.fullmatch, texts) if match]
    if len(matches) < len(texts):
        raise click.UsageError("a --fork-header is invalid: write 'NAME: VALUE' in quotes, in ASCII and on one line")
    if any(_OWN_HEADERS.fullmatch(match[1]) for match in matches):
        raise click.UsageError("a --fork-header would change the connection or the encoding of requests: leave it out")
    return tuple((match[1], match[2].strip()) for match in matches)


FORK_FLAGS: tuple[Decorator, ...] = (
    click.option(
        "-f",
        "--fork-url",
        "--rpc-url",
        "fork_urls",
        multiple=True,
        metavar="[SHARD=]URL[@BLOCK]",
        help="Start a shard from the state of another chain. Repeat it for further shards. With a block, the state is cached on disk.",
    ),
    click.option(
        "--fork-block-number",
        type=click.IntRange(-(10**15), 10**15),
        metavar="BLOCK",
        help="The block of the only --fork-url. A negative one counts back from the latest.",
    ),
    click.option(
        "--fork-chain-id",
        callback=partial(capped_number, 1, 2**64),
        metavar="ID",
        help="Chain id of the first forked shard, in place of its chain's own.",
    ),
    click.option(
        "--fork-header",
        "fork_headers",
        multiple=True,
        callback=_headers,
        metavar="'NAME: VALUE'",
        help="An HTTP header for the server of every --fork-url. Repeat it for further headers.",
    ),
    click.option(
        "--timeout",
        "fork_timeout_ms",
        callback=partial(capped_number, 1, _NUMBER_MAX),
        metavar="MS",
        show_default=str(FORK_TIMEOUT_MS),
        help="Time for a forked chain to respond.",
    ),
    click.option(
        "--retries",
        "fork_retries",
        callback=partial(capped_number, 0, _NUMBER_MAX),
        metavar="COUNT",
        show_default="depends on the cause",
        help="Retries of a failed request to a forked chain.",
    ),
    click.option(
        "--fork-retry-backoff",
        "fork_backoff_ms",
        callback=partial(capped_number, 0, _NUMBER_MAX),
        metavar="MS",
        show_default=str(FORK_BACKOFF_MS),
        help="Pause before the first retry. It doubles up to 4 s.",
    ),
    click.option("--no-storage-caching", "caches_forks", flag_value=False, default=True, help="Keep no forked state on disk."),
    click.option(
        "--fork-prefetch/--no-fork-prefetch",
        "prefetches_forks",
        default=False,
        show_default=True,
        help="Send your calls to the forked chain's provider to learn what they read. This takes fewer requests.",
    ),
)


def parse_forks(texts: Sequence[str], block: int | None, shards: int | None) -> tuple[ForkOption, ...]:
    """Parse --fork-url and --fork-block-number. Without a `SHARD=` prefix, the first URL is for shard 0, the second for shard 1, etc."""
    parts = [match.groups() for match in map(_FORK.fullmatch, texts) if match]
    if any(_OTHER_BLOCK.search(url) for _, url, _ in parts):
        raise click.UsageError("BLOCK in --fork-url URL@BLOCK is invalid: write a decimal number, or omit @BLOCK for the latest block")
    if block is not None and (len(parts) != 1 or parts[0][2] is not None):
        raise click.UsageError(
            "--fork-block-number is given with no --fork-url, several, or one with @BLOCK: use only --fork-url URL@BLOCK"
        )
    forks = tuple(ForkOption(int(shard or at), url, int(own) if own else block) for at, (shard, url, own) in enumerate(parts))
    numbers = [fork.shard for fork in forks]
    if len(set(numbers)) < len(numbers):
        raise click.UsageError("--fork-url names a shard twice: write SHARD=URL with a different shard each time")
    if numbers and max(numbers) >= (shards or SHARDS_MAX):
        raise click.UsageError(f"--fork-url names shard {max(numbers)}, which does not exist: name a lower one, or raise --shards")
    return forks


def warn_of_failover(texts: Sequence[str]) -> None:
    """Warn if --fork-url is repeated as for anvil, without `SHARD=`."""
    if sum(match[1] is None for match in map(_FORK.fullmatch, texts) if match) > 1:
        click.echo(
            "warning: each --fork-url forks another shard here, while anvil fails over between them: give one URL, or write SHARD=URL",
            err=True,
        )
