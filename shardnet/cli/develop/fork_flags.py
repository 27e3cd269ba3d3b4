"""The flags with which `shardnet dev` and `shardnet-anvil` fork other chains."""

from __future__ import annotations

import re
from collections.abc import Sequence

import click

from shardnet.cli.develop.anvil_flags import Decorator
from shardnet.cluster.layout import SHARDS_MAX
from shardnet.dev.settings import ForkOption

_FORK = re.compile(r"(?:([0-9]{1,9})=)?(.*?)(?:@([0-9]{1,15}))?", re.DOTALL)
_OTHER_BLOCK = re.compile(r"@(latest|finalized|safe|pending|earliest|0x[0-9a-f]*|[-0-9_,]*|\$\{?\w+\}?)$", re.IGNORECASE)
"""Matches an unsupported `@BLOCK` suffix of a fork URL, which would otherwise be taken for a host name or part of an API key."""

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
    click.option("--fork-block-number", type=click.IntRange(0, 10**15), metavar="BLOCK", help="The block of the only --fork-url."),
    click.option("--no-storage-caching", "caches_forks", flag_value=False, default=True, help="Keep no forked state on disk."),
    click.option(
        "--no-fork-prefetch",
        "prefetches_forks",
        flag_value=False,
        default=True,
        help="Do not show calls to the forked chain to learn what they read. This takes more requests.",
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
