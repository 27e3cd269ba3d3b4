"""Checks a request to start a network, and writes or repairs the network's files."""

from __future__ import annotations

import shutil
from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any

import click

from node.faults.personas.names import check_personas, parse_personas
from primitives.errors import StartupRefused
from primitives.settings.retention import spell_keep
from primitives.support.collector import long_lived
from primitives.support.texts import printable
from shardnet.cli.operate.access_options import new_accounts, new_alloc
from shardnet.cli.operate.confirming import confirm_deletion
from shardnet.cli.operate.launch_options import Launch
from shardnet.cli.operate.storage_option import new_storage, resumed_storage
from shardnet.cli.options import require_node
from shardnet.cli.warnings import (
    is_exposed_here,
    warn_of_ignored_variables,
    warn_of_low_gas_limit,
    warn_of_low_message_limit,
    warn_of_missing_controls,
    warn_of_open_access,
)
from shardnet.cluster.accounts.choosing import require_same_alloc, resume_accounts
from shardnet.cluster.accounts.stored import PUBLIC, Accounts, is_funded
from shardnet.cluster.copies import require_intact_copies, take_inventories
from shardnet.cluster.fork_options import require_same_forks
from shardnet.cluster.generation.access import supply_faucet_keys
from shardnet.cluster.generation.configs import node_folders, update_configs
from shardnet.cluster.generation.keep import check_configured_keeps, check_keep
from shardnet.cluster.generation.rebuild import rebuild_nodes
from shardnet.cluster.generation.storage import FULL, is_development_chain, refuse_full, restore_compact
from shardnet.cluster.given import fresh_options, merge_options
from shardnet.cluster.ignoring import hide_from_git
from shardnet.cluster.layout import Layout, Options, changed_settings, is_same_place, node_options, read_options
from shardnet.cluster.processes import require_free_ports
from shardnet.cluster.settings.closed import ACCESS, adopt_last_start, close_again, closings, node_settings_by_file, nodes_losing_history
from shardnet.cluster.settings.saved import require_saved_paths, save_closings, save_settings
from shardnet.cluster.supervisor import require_room
from shardnet.cluster.upgrading.adopted import stored_upgrade

if TYPE_CHECKING:
    from primitives.genesis import GenesisAccount


@dataclass(frozen=True, slots=True)
class Prepared:
    """A network whose nodes can be started."""

    options: Options
    """The options of this start, including those that are not saved."""
    followers: list[int]
    """The nodes that have lost their validator keys."""
    misbehaving: Mapping[int, str]
    """The personas, by node."""

    def node_notes(self) -> list[str]:
        """Return a line for each node that will not act as an honest validator."""
        keyless = [f"node {node} starts from scratch and does not vote, because its validator keys were deleted" for node in self.followers]
        return keyless + [f"node {node} breaks the rules: {name}" for node, name in sorted(self.misbehaving.items())]


def prepare(launch: Launch) -> Prepared:
    """Create or update the network's files, and print warnings. The caller must hold the folder's lock."""
    layout = launch.layout
    given = launch.given
    _warn(adopt_last_start(layout))
    stored = None if launch.is_fresh else read_options(layout)
    if stored is None:
        options = fresh_options(layout, given)
        options.check()
    else:
        require_same_forks(layout.genesis, given, partial(stored_upgrade, layout, stored))
        options = merge_options(stored, given)
        options.check_resumable()
    _check_settings(launch, options, stored)
    options = new_storage(options, given, layout) if stored is None else resumed_storage(layout, options)
    accounts, allocated = _check_accounts(launch, options, stored)
    misbehaving = _check_personas(layout, options, stored, launch.personas)
    _warn(require_free_ports(options))
    if stored is not None:
        _confirm_pruning(launch, stored)
    followers = [] if stored is None else _check_and_rebuild(layout, stored, given)
    if stored is not None and "storage" not in given and not is_development_chain(layout):
        options = replace(options, storage=stored.storage)
    deleted = node_settings_by_file(layout) if launch.is_fresh else {}
    if launch.is_fresh:
        _clear(layout, launch.is_confirmed)
    require_room(layout.folder)
    hide_from_git(layout.folder)
    if launch.is_fresh or (stored is not None and not is_same_place(options, stored)):
        save_closings(layout, options, launch.saved)
    _write(launch, options, stored, accounts, allocated)
    if deleted:
        _warn(close_again(layout, deleted, launch.saved))
    # The trusted root of the deleted chains would halt the new ones.
    save_settings(layout, options, ({"trusted_root": None} if launch.is_fresh else {}) | launch.saved)
    options = replace(options, **node_options(launch.unsaved))
    if accounts is not None:
        supply_faucet_keys(layout, options, accounts)
    _warn(update_configs(layout, options, misbehaving, launch.unsaved))
    warn_of_access(layout, options, accounts)
    warn_of_missing_controls(options, is_development_chain(layout))
    warn_of_low_gas_limit(options)
    warn_of_low_message_limit(options.messages_per_block if stored is None else None)
    warn_of_ignored_variables()
    return Prepared(options, followers, misbehaving)


def _check_settings(launch: Launch, options: Options, stored: Options | None) -> None:
    """Raise `UserError` if the nodes could not start with the settings, or if the next start would open more than this one."""
    changes = launch.saved | launch.unsaved
    if stored is None:
        check_keep(options, "--keep" if "keep" in launch.unsaved else launch.keep_source)
    if "keep" in changes:
        check_keep(replace(options, **node_options(changes)), launch.keep_source)
    elif stored is not None:
        _warn(check_configured_keeps(launch.layout, options))
    require_saved_paths(launch.layout, options, changes, is_new=stored is None)
    is_moved = "listen_host" in launch.given and (stored or Options()).listen_host != options.listen_host
    if is_moved and closings(launch.unsaved, changed_settings(options), launch.unsaved.keys() & set(ACCESS)):
        raise StartupRefused("--host is always saved, so the next start would open there what this one closes: leave out --no-save")


def _confirm_pruning(launch: Launch, stored: Options) -> None:
    """Ask before SHARDNET_KEEP deletes history that the nodes have kept so far. The variable may be left over from another network."""
    keep = launch.keep_of_variable
    if keep and not launch.is_confirmed and (nodes := nodes_losing_history(launch.layout, stored.here, keep)):
        loss = f"the history older than {spell_keep(keep)} from node {', '.join(map(str, nodes))} in {launch.layout.folder}"
        confirm_deletion(launch.keep_source, loss, "unset the variable, or add --yes to confirm")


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


def warn_of_access(layout: Layout, options: Options, accounts: Accounts | None) -> None:
    """Warn about the ways in which strangers can get coins or reset the chains. `accounts` is None for the public ones."""
    is_lost = accounts is None and layout.genesis.exists() and not is_funded(layout, PUBLIC)
    if is_lost:
        problem = f"the genesis does not fund the public accounts, and {layout.accounts} is missing"
        click.echo(f"warning: {problem}: if the network has its own mnemonic, give --mnemonic once", err=True)
    if is_exposed_here(options.listen_host):
        warn_of_open_access(options, accounts is not None or is_lost)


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


def _write(launch: Launch, options: Options, stored: Options | None, accounts: Accounts | None, alloc: tuple[GenesisAccount, ...]) -> None:
    """Write a new network's files if there are no `stored` options. Otherwise write any changed ports or host to the node configs."""
    if stored is not None and is_same_place(options, stored):
        return
    with long_lived():
        from shardnet.cluster.generation.files import move_network, write_network

    if stored is None:
        allows_controls = launch.unsaved.get("dev_controls") is True
        write_network(launch.layout.folder, options, accounts=accounts, alloc=alloc, allows_controls=allows_controls)
    else:
        move_network(launch.layout, options)


def _clear(layout: Layout, yes: bool) -> None:
    """Delete the network's files after confirmation. Leave everything else alone, also the mnemonic for the next network."""
    found = [path for path in (layout.genesis, layout.network, layout.state, layout.supervisor_log) if path.exists()]
    folders = node_folders(layout)
    if not found and not folders:
        return
    if not yes:
        confirm_deletion("--fresh", f"the chains, keys and node.toml files in {layout.folder}")
    for folder in folders:
        shutil.rmtree(folder)
    for path in found:
        path.unlink()
