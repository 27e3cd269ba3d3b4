"""The advice at the end of `shardnet start` and `shardnet up`: one address to open, and one command that works on this network."""

from __future__ import annotations

from primitives.dev_accounts import COIN
from shardnet.client.hints import own_command
from shardnet.cluster.accounts.stored import PUBLIC, is_funded, own_accounts
from shardnet.cluster.layout import Layout, Options

_SENDER_WEI_MIN = 2 * COIN
"""Genesis balance that covers the suggested transfer of one coin and its fees."""


def next_steps(layout: Layout, options: Options, *, is_detached: bool) -> str:
    """Return the lines that say what to do next."""
    explorer = options.explorer_url(options.here[0]).removesuffix("/")
    return f"Next, open {explorer} in a browser to watch the blocks.\n{first_command(layout, options, is_detached=is_detached)}"


def first_command(layout: Layout, options: Options, *, is_detached: bool = True) -> str:
    """Return the lines that suggest a command to try. The command has a line of its own, so that it can be pasted."""
    purpose, words = _suggestion(layout, options)
    place = "" if is_detached else " in another terminal"
    return f"To {purpose}, run{place}:\n  {own_command(words, layout.folder)}\n"


def _suggestion(layout: Layout, options: Options) -> tuple[str, str]:
    """Return the purpose and the arguments of a first command."""
    # The chains of a network on several machines may not grow yet.
    if options.only is not None or not _can_first_account_send(layout):
        return "check that the chains grow", "status"
    transfer = "send --from 0 --to 1 --value 1"
    if options.shards == 1:
        return "send a coin from test account 0 to test account 1", transfer
    return "send a coin from shard 0 to shard 1", f"{transfer} --to-shard 1 --wait finalized"


def _can_first_account_send(layout: Layout) -> bool:
    """Return whether the genesis funds test account 0, and commands can find its key."""
    accounts = own_accounts(layout) or PUBLIC
    first = accounts.numbered[0]
    return bool(first.key) and is_funded(layout, accounts) and accounts.balances[first.address.lower()] >= _SENDER_WEI_MIN
