"""Checks a request to start a network, and writes or repairs the network's files."""

from __future__ import annotations

import os
import shutil
import sys
from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any

import click

from node.faults.personas.names import check_personas, parse_personas
from primitives.errors import StartupRefused
from primitives.support.collector import long_lived
from primitives.support.texts import printable
from shardnet.cli.operate.access_options import new_accounts, new_alloc
from shardnet.cli.operate.launch_options import Launch
from shardnet.cli.operate.storage_option import new_storage, resumed_storage
from shardnet.cli.options import require_node
from shardnet.cli.warnings import (
    is_exposed_here,
    warn_of_capital_m,
    warn_of_ignored_variables,
    warn_of_low_gas_limit,
    warn_of_low_message_limit,
    warn_of_open_access,
)
from shardnet.cluster.accounts.choosing import require_same_alloc, resume_accounts
from shardnet.cluster.accounts.stored import PUBLIC, Accounts, is_funded
from shardnet.cluster.copies import require_intact_copies, take_inventories
from shardnet.cluster.environment import PREFIX
from shardnet.cluster.fork_options import require_same_forks
from shardnet.cluster.generation.access import allows_any_origin, store_settings, supply_faucet_keys
from shardnet.cluster.generation.configs import update_configs
from shardnet.cluster.generation.keep import KEEP_VARIABLE, check_keep, check_other_keeps, other_keeps, store_keep
from shardnet.cluster.generation.rebuild import rebuild_nodes
from shardnet.cluster.generation.storage import FULL, is_development_chain, refuse_full, restore_compact
from shardnet.cluster.given import fresh_options, merge_options
from shardnet.cluster.layout import NODE_OPTIONS, Layout, Options, is_same_place, read_options
from shardnet.cluster.processes import require_free_ports
from shardnet.cluster.settings.last_start import Start
from shardnet.cluster.supervisor import require_room
from shardnet.cluster.upgrading.adopted import stored_upgrade

if TYPE_CHECKING:
    from primitives.genesis import GenesisAccount


@dataclass(frozen=True, slots=True)
class Prepared:
    """A network whose nodes can be started."""

    options: Options
    followers: list[int]
    """The nodes that have lost their validator keys."""
    misbehaving: Mapping[int, str]
    """The personas, by node."""
    start: Start | None
    """The recorded settings, or None if one is invalid."""

    def node_notes(self) -> list[str]:
        """Return a line for each node that will not act as an honest validator."""
        keyless = [f"node {node} starts from scratch and does not vote, because its validator keys were deleted" for node in self.followers]
        return keyless + [f"node {node} breaks the rules: {name}" for node, name in sorted(self.misbehaving.items())]


def prepare(launch: Launch) -> Prepared:
    """Create or update the network's files, and print warnings. The caller must hold the folder's lock."""
    layout = launch.layout
    saving = launch.saving
    given = saving.given
    stored = None if launch.is_fresh else read_options(layout)
    if stored is None:
        options = fresh_options(layout, given)
        options.check()
    else:
        require_same_forks(layout.genesis, given, partial(stored_upgrade, layout, stored))
        options = merge_options(stored, given)
        options.check_resumable()
    _check_keep(layout, options, stored, "keep" in given)
    saving.check(layout, options, is_new=stored is None)
    options = new_storage(options, given, layout) if stored is None else resumed_storage(layout, options)
    accounts, allocated = _check_accounts(launch, options, stored)
    misbehaving = _check_personas(layout, options, stored, launch.personas)
    _warn(require_free_ports(options))
    followers = [] if stored is None else _check_and_rebuild(layout, stored, given)
    if stored is not None and "storage" not in given and not is_development_chain(layout):
        options = replace(options, storage=stored.storage)
    if launch.is_fresh:
        _clear(layout, launch.is_confirmed)
    require_room(layout.folder)
    _write(layout, options, stored, accounts, allocated)
    if stored is not None and "keep" in given:
        store_keep(layout, options)
    _apply_settings(layout, options, [name for name in NODE_OPTIONS if name in given], accounts)
    saving.store(layout, options)
    _warn(update_configs(layout, options, misbehaving, launch.log_format))
    warn_of_access(layout, options, accounts)
    warn_of_low_gas_limit(options)
    warn_of_low_message_limit(options.messages_per_block if stored is None else None)
    warn_of_ignored_variables()
    start = saving.record(layout, options, misbehaving, is_new=stored is None)
    return Prepared(options, followers, misbehaving, start)


def _check_keep(layout: Layout, options: Options, stored: Options | None, is_given: bool) -> None:
    """Raise `InvalidConfig` if `keep` (how much history to retain) is invalid. If --keep was given, unset its environment variable."""
    if is_given:
        os.environ.pop(KEEP_VARIABLE, None)
    others = {} if is_given else other_keeps(None if stored is None else layout, options, os.environ)
    if is_given or stored is None:
        warn_of_capital_m([options.keep, *others.values()])
        check_keep(options)
    else:
        warn_of_capital_m(others.values())
    check_other_keeps(others, options)


def _check_accounts(launch: Launch, options: Options, stored: Options | None) -> tuple[Accounts | None, tuple[GenesisAccount, ...]]:
    """Return the own accounts (None for the public ones), and those that --alloc adds to a new network. Raise `UserError` if invalid."""
    layout = launch.layout
    if stored is not None:
        accounts = resume_accounts(layout, launch.mnemonic, launch.funding)
        if launch.alloc is not None:
            require_same_alloc(layout, launch.alloc, launch.cap_coins)
        return accounts, ()
    accounts = new_accounts(layout, launch.mnemonic, launch.funding)
    allocated = new_alloc(layout, launch.alloc, launch.cap_coins, accounts)
    if accounts is not None or allocated:
        with long_lived():
            from shardnet.cluster.generation.files import check_supply

        check_supply(options, accounts or PUBLIC, allocated)
    return accounts, allocated


def _check_personas(layout: Layout, options: Options, stored: Options | None, personas: tuple[str, ...]) -> Mapping[int, str]:
    """Return the values of --persona by node. Raise an error if a node does not exist, or if too many would be faulty."""
    misbehaving = parse_personas(personas, options.nodes)
    for node in misbehaving:
        require_node(layout, options, node, "--persona")
    if misbehaving and stored is not None:
        from shardnet.cluster.slashed import slashed_nodes

        check_personas(misbehaving, options.nodes, slashed_nodes(layout, options))
    return misbehaving


def _apply_settings(layout: Layout, options: Options, given: list[str], accounts: Accounts | None) -> None:
    """Save the `given` settings of the nodes, which override their environment variables. Restore missing faucet keys."""
    for name in given:
        os.environ.pop(PREFIX + name.upper(), None)
    if given:
        store_settings(layout, options, given)
    if accounts is not None:
        supply_faucet_keys(layout, options, accounts)


def warn_of_access(layout: Layout, options: Options, accounts: Accounts | None) -> None:
    """Warn about the ways in which strangers can get coins or reset the chains. `accounts` is None for the public ones."""
    is_lost = accounts is None and layout.genesis.exists() and not is_funded(layout, PUBLIC)
    if is_lost:
        problem = f"the genesis does not fund the public accounts, and {layout.accounts} is missing"
        click.echo(f"warning: {problem}: if the network has its own mnemonic, give --mnemonic once", err=True)
    if is_exposed_here(options.listen_host):
        warn_of_open_access(options, accounts is not None or is_lost)
    if is_development_chain(layout) and allows_any_origin(layout, 0, os.environ):
        click.echo("warning: any web page that you open can reset these chains: prevent that with --no-cors or --allow-origin", err=True)


def _check_and_rebuild(layout: Layout, stored: Options, given: Mapping[str, Any]) -> list[int]:
    """Check that an existing network can resume, and repair its files. Return the nodes that lost their keys."""
    inventories = take_inventories(layout, stored)
    compact = [node for node, inventory in inventories.items() if inventory.is_compact]
    if given.get("storage") == FULL:
        refuse_full(layout, compact)
    _warn(require_intact_copies(layout, stored, list(inventories.values())))
    followers = rebuild_nodes(layout, stored)
    _warn(restore_compact(layout, stored, compact))
    return followers


def _warn(warnings: list[str]) -> None:
    for warning in warnings:
        click.echo(f"warning: {printable(warning)}", err=True)


def _write(layout: Layout, options: Options, stored: Options | None, accounts: Accounts | None, alloc: tuple[GenesisAccount, ...]) -> None:
    """Write a new network's files if there are no `stored` options. Otherwise write any changed ports or host to the node configs."""
    if stored is not None and is_same_place(options, stored):
        return
    with long_lived():
        from shardnet.cluster.generation.files import move_network, write_network

    if stored is None:
        write_network(layout.folder, options, accounts=accounts, alloc=alloc)
    else:
        move_network(layout, options)


def _clear(layout: Layout, yes: bool) -> None:
    """Delete the network's files after confirmation. Leave everything else alone, also the mnemonic for the next network."""
    found = [path for path in (layout.genesis, layout.network, layout.state, layout.supervisor_log) if path.exists()]
    folders = [path for path in layout.folder.glob("node-*") if path.is_dir()]
    if not found and not folders:
        return
    if not yes:
        if not sys.stdin.isatty():
            raise StartupRefused(f"--fresh would delete the chains, keys and node.toml files in {layout.folder}: add --yes to confirm")
        click.confirm(f"Delete the chains, keys and node.toml files in {layout.folder}?", abort=True)
    for folder in [*folders, *([layout.hosts] if layout.hosts.is_dir() else [])]:
        shutil.rmtree(folder)
    for path in found:
        path.unlink()
