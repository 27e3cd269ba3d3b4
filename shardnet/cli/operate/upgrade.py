"""`shardnet upgrade`: moves a running network to new rules or a new hard fork."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

import click

from primitives.errors import InvalidConfig, UserError
from primitives.forks import FORKS
from shardnet.cli.option_types import FloatRange, UserPath
from shardnet.cli.options import as_json, data_dir, require_network, running_dev, url_or_file
from shardnet.cli.steps import print_steps
from shardnet.client.endpoints import public_url
from shardnet.client.rpc import Unreachable
from shardnet.client.tracker import ADVICE, Step
from shardnet.cluster.fork_options import AMSTERDAM_TESTS
from shardnet.cluster.layout import Layout
from shardnet.cluster.ownership import fetch_genesis_root, require_same_network
from shardnet.cluster.upgrading.consequences import amsterdam_warnings, describe_new_rules
from shardnet.cluster.upgrading.nodes import Node
from shardnet.cluster.upgrading.steps import UNFINISHED, Upgrade
from shardnet.cluster.upgrading.versions import Version

_WITH_STATE_GAS = [fork.name for fork in FORKS if fork.prices.has_state_gas]


def _urls(context: click.Context, parameter: click.Parameter, values: Sequence[str]) -> list[str | None]:
    return [url_or_file(context, parameter, value) for value in values]


@click.command(epilog="Example: shardnet upgrade --hardfork amsterdam")
@click.option("--rules", type=click.IntRange(1), metavar="VERSION", show_default="the active ones", help="Version of the protocol rules.")
@click.option(
    "--hardfork", type=click.Choice([fork.name for fork in FORKS]), show_default="the active one", help=f"Ethereum fork. {AMSTERDAM_TESTS}"
)
@click.option("--force", is_flag=True, help="Leave behind the nodes that cannot follow, if every chain keeps its quorum without them.")
@click.option("--accept-only", is_flag=True, help="Accept at these nodes and exit, if others run elsewhere. Those are not checked.")
@click.option("--withdraw", is_flag=True, help="Take back an acceptance that has not taken effect.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation on a terminal.")
@data_dir
@click.option("--rpc", "urls", metavar="URL", multiple=True, callback=_urls, help="JSON-RPC address of a node (or @FILE). May be repeated.")
@click.option("--node-key", "keys", multiple=True, type=UserPath(dir_okay=False, path_type=Path), help="The node.key of each --rpc.")
@click.option("--timeout", type=FloatRange(0), metavar="SECONDS", default=600, show_default=True, help="Time after which to stop watching.")
@as_json
def upgrade(
    rules: int | None,
    hardfork: str | None,
    force: bool,
    accept_only: bool,
    withdraw: bool,
    yes: bool,
    data_dir: Path,
    urls: list[str],
    keys: tuple[Path, ...],
    timeout: float,
    as_json: bool,
) -> None:
    """Move a running network to newer rules or a newer hard fork. There is no way back.

    The command refuses while a node could not follow. It needs the nodes' keys from the network's folder, except for `dev`.
    """
    if withdraw and (rules is not None or hardfork is not None or force or accept_only):
        raise click.UsageError("--withdraw conflicts with --rules, --hardfork, --force and --accept-only: give it alone")
    if not withdraw and rules is None and hardfork is None:
        raise click.UsageError("no version is named: give --hardfork, --rules or both")
    if force and accept_only:
        raise click.UsageError("--force conflicts with --accept-only, which checks no quorum: give only one of them")
    if not urls and not keys and (url := running_dev(data_dir)) is not None:
        urls = [url]
    network = Upgrade(_given_nodes(urls, keys) if urls or keys else _folder_nodes(Layout(data_dir)), timeout)
    if withdraw:
        print_steps(network.withdraw(), as_json)
        return
    version = None
    try:
        version = network.choose(rules, hardfork)
    finally:
        print_steps(_warnings(network.pending_warnings(version)), as_json)
    if version != network.versions.active:
        print_steps(_check(network, version, force, accept_only), as_json)
        if not (yes or as_json or network.is_dev) and sys.stdin is not None and sys.stdin.isatty() and not click.confirm("Continue?"):
            raise UserError("the upgrade was not confirmed, so nothing has changed")
    try:
        print_steps(_run(network, version, force, accept_only), as_json)
    except KeyboardInterrupt:
        raise UserError(f"stopped watching, but the nodes that have accepted {version} still vote for it: {UNFINISHED}") from None


def _warnings(sentences: Sequence[str]) -> list[Step]:
    return [Step(ADVICE, f"warning: {sentence}", {}) for sentence in sentences]


def _check(network: Upgrade, version: Version, is_forced: bool, is_partial: bool) -> Iterator[Step]:
    left_behind = network.check(version, is_forced=is_forced, is_partial=is_partial)
    active = network.versions.active
    details: dict[str, object] = {"from": active.as_json(), "to": version.as_json(), "left_behind": left_behind}
    yield Step("checked", f"ready to move from {active} to {version}", details)
    if version.rules != active.rules:
        for sentence in describe_new_rules(active, version, network.limits().messages):
            yield Step(ADVICE, f"change: {sentence}", {})
    yield from _warnings(left_behind)
    if version.is_provisional:
        yield Step(ADVICE, f"warning: {version.hardfork} is partly tested: a correction of it would need another upgrade", {})
    if version.hardfork in _WITH_STATE_GAS and active.hardfork not in _WITH_STATE_GAS:
        yield from _warnings(amsterdam_warnings(network.limits()))
    if network.is_dev:
        yield Step(ADVICE, "warning: there is no way back, except a revert to an earlier snapshot or a reset", {})
    else:
        yield Step(ADVICE, "warning: there is no way back, and every node that does not know this version stops, even an observer", {})


def _run(network: Upgrade, version: Version, is_forced: bool, is_partial: bool) -> Iterator[Step]:
    is_active = version == network.versions.active
    if not is_active:
        yield from network.accept(version, is_forced=is_forced)
        if is_partial:
            yield Step(ADVICE, "the network moves once over two thirds of its weight have accepted; `status` shows when", {})
            return
    if (not is_active or network.versions.is_upgraded) and not (is_partial or network.is_dev):
        yield from network.follow(version)
    yield Step("upgraded", f"the network {'already runs' if is_active else 'runs'} {version}", {"version": version.as_json()})


def _open(name: str, url: str, key: Path | None) -> Node:
    node = Node(name, url, key)
    click.get_current_context().call_on_close(node.client.close)
    return node


def _folder_nodes(layout: Layout) -> list[Node]:
    """Return the nodes of a folder. Check each node's genesis first, so that no request goes to a different network."""
    options = require_network(layout)
    nodes = [_open(f"node {index}", options.url(index), layout.configured_key(index)) for index in options.here]
    for node in nodes:
        with suppress(Unreachable):
            require_same_network(layout, node.client.url, fetch_genesis_root(node.client))
    return nodes


def _given_nodes(urls: Sequence[str], keys: Sequence[Path]) -> list[Node]:
    if keys and len(keys) != len(urls):
        raise click.UsageError("the numbers of --rpc and --node-key differ: give one --node-key for each --rpc, in the same order")
    nodes = [_open(public_url(url), url, keys[index] if keys else None) for index, url in enumerate(urls)]
    roots = set()
    for node in nodes:
        with suppress(Unreachable):
            roots.add(fetch_genesis_root(node.client))
    if None in roots or len(roots) > 1:
        raise InvalidConfig("--rpc", "the addresses do not all belong to nodes of one shardnet network: correct them")
    return nodes
