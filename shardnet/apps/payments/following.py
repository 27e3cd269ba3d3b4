"""Keeps a party's stored payment channels in sync with the chain.

If a shard's history changes, for example after a reset, its channels are read from the chain again.
Vouchers are never deleted, so a channel works again if its deposit reappears.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec.structs import replace

from shardnet.apps.payments.home import Home, State
from shardnet.apps.payments.rules import Channel
from shardnet.apps.payments.store import Claim, Store


def follow_chain(store: Store, home: Home) -> None:
    """Reload a shard's payment channels from the chain, if they were never loaded or a reorg may have made them stale."""
    mark = store.mark(home.shard)
    if mark is not None and home.has_mark(mark):
        return
    channels = [each for each in store.channels() if each.terms.home == home.shard]
    claims = [each for each in store.retired_claims() if each.terms.home == home.shard]
    block = home.final_block()
    states = home.read([each.terms.id for each in channels] + [each.terms.id for each in claims], block.tag)
    mark = home.mark(None, block)
    with store.transaction():
        for channel, final in zip(channels, states, strict=False):
            _record(store, channel, final, final)
        for claim, final in zip(claims, states[len(channels) :], strict=True):
            if any(final.deposits):
                store.restore_claims(claim)
        store.put_mark(home.shard, mark)


def refresh(store: Store, home: Home, channels: Sequence[Channel]) -> None:
    """Read the status and finalized deposits of payment channels on one shard, and store any changes."""
    block = home.final_block()
    ids = [each.terms.id for each in channels]
    found = zip(channels, home.read(ids, block.tag), home.read(ids), strict=True)
    if changed := [(channel, final, latest) for channel, final, latest in found if updated(channel, final, latest) != channel]:
        mark = home.mark(store.mark(home.shard), block)
        with store.transaction():
            for channel, final, latest in changed:
                _record(store, channel, final, latest)
            store.put_mark(home.shard, mark)


def retire_settled(store: Store, home: Home, claims: Sequence[Claim]) -> None:
    """Stop watching the payment channels that have been settled in a finalized block."""
    block = home.final_block()
    states = home.read([each.terms.id for each in claims], block.tag)
    if over := [claim for claim, final in zip(claims, states, strict=True) if final.is_over]:
        mark = home.mark(store.mark(home.shard), block)
        with store.transaction():
            for claim in over:
                store.retire_claims(claim)
            store.put_mark(home.shard, mark)


def updated(known: Channel, final: State, latest: State) -> Channel:
    """Return a copy of a stored payment channel, updated with its on-chain deposits and closing status."""
    deposits = (max(known.deposits[0], final.deposits[0]), max(known.deposits[1], final.deposits[1]))
    # The contract reports no deposits after settlement. A channel that ended on another chain stays over.
    is_over = final.is_over or (known.is_over and not any(final.deposits))
    held = None if is_over or final.deposits == deposits else final.deposits
    # Closing is never taken back, because signatures that close the channel may exist.
    return replace(known, deposits=deposits, held=held, is_closing=known.is_closing or latest.until > 0, is_over=is_over)


def _record(store: Store, read: Channel, final: State, latest: State) -> None:
    """Save a payment channel's on-chain state in the store. Keep any deposit that another thread recorded in the meantime."""
    if (known := store.current(read)) is not None:
        channel = updated(known, final, latest)
        is_overtaken = channel.is_unbacked and known.deposits != read.deposits
        store.put(replace(known, is_closing=channel.is_closing) if is_overtaken else channel)
