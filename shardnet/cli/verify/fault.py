"""`shardnet fault`: disrupts the messages between two shards."""

from __future__ import annotations

import re
from pathlib import Path

import click

from primitives.errors import InvalidConfig
from shardnet.cli.options import as_json, data_dir, require_node
from shardnet.cli.verify.chaos import Duration, for_seconds, require_devnet, run_fault
from shardnet.cluster.faults.bundle_faults import KINDS, ChannelFault

DELAY_SECONDS_MAX = 60.0
_NONCE_MAX = 2**63 - 1
_NONCES = re.compile("nonce=([0-9]{1,20})(?:-([0-9]{1,20}))?")
_RECEIPT = re.compile("id=(0x[0-9a-fA-F]{64})")
_CHANNEL = re.compile("([0-9]{1,4}):([0-9]{1,4})")


@click.command(epilog="Example: shardnet fault drop --channel 0:1 --for 20s\nOr: shardnet fault hold --channel 0:1 --match nonce=5-9")
@click.argument("kind", type=click.Choice(KINDS))
@click.option("--channel", required=True, metavar="A:B", help="Messages from shard A to shard B.")
@click.option("--node", "nodes", type=int, multiple=True, help="Affect only this node. May be repeated.  [default: all]")
@click.option("--match", metavar="WHAT", help="Affect only bundles with these messages: nonce=7, nonce=5-9 or id=0x...")
@click.option("--delay", type=Duration(), default=None, help="Length of the delay, for fault delay only.  [default: 500ms]")
@for_seconds
@data_dir
@as_json
def fault(
    kind: str, channel: str, nodes: tuple[int, ...], match: str | None, delay: float | None, seconds: float, data_dir: Path, as_json: bool
) -> None:
    """Temporarily disrupt the messages that one shard sends to another. For development networks only.

    The fault applies wherever a node handles these messages: when it reads them from its own shard, gossips them, or serves them to a
    peer. The fault ends after the time given with --for, or at Ctrl-C. The nodes then fetch what they missed.
    """
    layout, options = require_devnet(data_dir)
    order = parse_channel(channel, options.shards) | parse_match(match) | {"kind": kind}
    if kind == "delay":
        order["delay_ms"] = round((0.5 if delay is None else delay) * 1000)
        if delay is not None and delay > DELAY_SECONDS_MAX:
            raise InvalidConfig("--delay", f"the delay is over {DELAY_SECONDS_MAX:g}s: to delay for longer, use shardnet fault hold")
    elif delay is not None:
        raise InvalidConfig("--delay", f"`shardnet fault {kind}` has no delay, so remove this option")
    for node in nodes:
        require_node(layout, options, node)
    run_fault(ChannelFault(layout, options, sorted(set(nodes)) or list(range(options.nodes)), order), seconds, as_json)


def parse_channel(text: str, shards: int) -> dict[str, object]:
    """Parse a channel such as `0:1` into source and destination. Raise `InvalidConfig` if the network has no such channel."""
    found = _CHANNEL.fullmatch(text)
    if found is None or max(int(found[1]), int(found[2])) >= shards or int(found[1]) == int(found[2]):
        raise InvalidConfig("--channel", f"{text!r} is not a channel: write A:B with two different shards from 0 to {shards - 1}")
    return {"source": int(found[1]), "destination": int(found[2])}


def parse_match(text: str | None) -> dict[str, object]:
    """Parse the --match filter: `nonce=7`, `nonce=5-9` (inclusive), `id=0x...`, or None for all. Raise `InvalidConfig` otherwise."""
    if text is None:
        return {}
    if found := _NONCES.fullmatch(text):
        first = int(found[1])
        last = int(found[2] or found[1])
        if first <= last <= _NONCE_MAX:
            return {"first_nonce": first, "last_nonce": last}
    elif found := _RECEIPT.fullmatch(text):
        return {"receipt": found[1].lower()}
    raise InvalidConfig(
        "--match", f"{text} is not a valid filter: write nonce=7, nonce=5-9, or id= and the 64 hex digits of a message's id"
    )
