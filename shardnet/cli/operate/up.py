"""`shardnet up`: creates or resumes a local network."""

from __future__ import annotations

import json
import os
import shutil
import sys
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from node.faults.personas.names import PERSONA_NAMES, check_personas, parse_personas
from primitives.errors import StartupRefused
from primitives.support.collector import long_lived
from primitives.support.texts import printable
from shardnet.cli.alloc import alloc_options
from shardnet.cli.operate.access_options import access_options, apply_no_cors, new_accounts, new_alloc
from shardnet.cli.operate.display import TableDisplay, choose_display, describe, print_addresses, ready_after
from shardnet.cli.operate.next_steps import next_steps
from shardnet.cli.operate.saving import plan_saving, print_start, saving_options
from shardnet.cli.operate.storage_option import keeps_compact, new_storage, resumed_storage
from shardnet.cli.options import as_json, compilers, data_dir, delivery_nonces, given_options, network_options, print_json, require_node
from shardnet.cli.warnings import (
    check_abis,
    is_exposed_here,
    warn_of_ignored_variables,
    warn_of_low_gas_limit,
    warn_of_low_message_limit,
    warn_of_open_access,
)
from shardnet.client.format import counted
from shardnet.client.hints import own_command
from shardnet.cluster.accounts.choosing import require_same_alloc, resume_accounts
from shardnet.cluster.accounts.stored import PUBLIC, Accounts, is_funded
from shardnet.cluster.copies import require_intact_copies, take_inventories
from shardnet.cluster.environment import PREFIX
from shardnet.cluster.fork_options import require_same_forks
from shardnet.cluster.generation.access import allows_any_origin, store_settings, supply_faucet_keys
from shardnet.cluster.generation.configs import update_configs
from shardnet.cluster.generation.default_storage import mark_default_storage, unmark_default_storage
from shardnet.cluster.generation.forgery import describe_committees, describe_forgery
from shardnet.cluster.generation.growth import configured_nodes, describe_growth
from shardnet.cluster.generation.keep import KEEP_VARIABLE, check_keep, check_other_keeps, store_keep
from shardnet.cluster.generation.rebuild import rebuild_nodes
from shardnet.cluster.generation.storage import STORAGE_VARIABLE, is_development_chain, restore_compact
from shardnet.cluster.generation.year import describe_year
from shardnet.cluster.given import fresh_options, merge_options, new_options
from shardnet.cluster.layout import NODE_OPTIONS, Layout, Options, how_to_start, is_same_place, read_hosts, read_options
from shardnet.cluster.processes import require_free_ports
from shardnet.cluster.settings.last_start import Start
from shardnet.cluster.supervisor import Supervisor, lock_folder, require_room, start_detached
from shardnet.cluster.upgrading.adopted import stored_upgrade

if TYPE_CHECKING:
    from primitives.genesis import GenesisAccount


@click.command(epilog="Example: shardnet up --nodes 4 --shards 2\nIn a clone: make up ARGS=--detach")
@network_options
@access_options
@alloc_options
@data_dir
@click.option("--host", "listen_host", envvar="SHARDNET_LISTEN_HOST", show_default="127.0.0.1", help="Address that all ports listen on.")
@click.option("--engine", type=click.Choice(["reference", "fast"]), help="EVM engine; both give the same results.  [default: fast]")
@click.option("--log-format", type=click.Choice(["text", "json"]), help="Format of the logs.  [default: text]")
@click.option(
    "--persona",
    "personas",
    multiple=True,
    metavar="NAME@NODE",
    help=f"Make a node break the rules: {', '.join(PERSONA_NAMES)}. May be repeated.",
)
@click.option(
    "--abi",
    "abi_paths",
    multiple=True,
    type=click.Path(path_type=Path),
    metavar="PATH",
    help="File or folder with ABIs for the explorer, such as out/. May be repeated.",
)
@compilers
@delivery_nonces
@saving_options
@click.option("--fresh", is_flag=True, help="Delete the chains, keys and node.toml files, and start again with the same options.")
@click.option("--yes", is_flag=True, help="Do not ask before deleting.")
@click.option("--detach", is_flag=True, help="Return once the network is ready. Stop it with shardnet down.")
@as_json
def up(
    data_dir: Path,
    engine: str | None,
    log_format: str | None,
    personas: tuple[str, ...],
    fresh: bool,
    yes: bool,
    detach: bool,
    abi_paths: tuple[Path, ...],
    compilers: tuple[Path, ...],
    mnemonic: str | None,
    funding: Path | None,
    alloc: Path | None,
    cap_coins: int | None,
    as_json: bool,
    **values: Any,
) -> None:
    """Start a local network with one process per node, or resume the one in the folder."""
    _export_settings(abi_paths, compilers, log_format=log_format, engine=engine)
    layout = Layout(data_dir)
    apply_no_cors(values)
    saving = plan_saving(values.pop("save"), values.pop("forget"), given_options(values))
    given = saving.given
    new_options(given).check()
    if read_hosts(layout) is not None:
        # Running a validator twice gets it slashed.
        raise StartupRefused(f"the nodes in {data_dir} are configured to run on several machines: {how_to_start(layout)}")
    with lock_folder(layout):
        stored = None if fresh else read_options(layout)
        if stored is not None:
            require_same_forks(layout.genesis, given, partial(stored_upgrade, layout, stored))
        options = fresh_options(layout, given) if stored is None else merge_options(stored, given)
        options.check()
        _check_keep(layout, options, stored, "keep" in given)
        saving.check(layout, options, is_new=stored is None)
        options, is_default_storage = new_storage(options, given, layout) if stored is None else (resumed_storage(layout, options), False)
        accounts, allocated = _check_accounts(layout, options, stored, mnemonic, funding, alloc, cap_coins)
        misbehaving = _check_personas(layout, options, stored, personas)
        _warn(require_free_ports(options))
        followers = [] if stored is None else _check_and_rebuild(layout, stored, given)
        if stored is not None and "storage" not in given and not is_development_chain(layout):
            options = replace(options, storage=stored.storage)
        if fresh:
            _clear(layout, yes)
        require_room(layout.folder)
        _write(layout, options, stored, accounts, allocated)
        if is_default_storage:
            mark_default_storage(layout, options)
        if stored is not None and "keep" in given:
            store_keep(layout, options)
        _apply_settings(layout, options, [name for name in NODE_OPTIONS if name in given], accounts)
        saving.store(layout, options)
        _warn(update_configs(layout, options, misbehaving, log_format))
        _warn_of_access(layout, options, accounts)
        warn_of_low_gas_limit(options)
        warn_of_low_message_limit(options.messages_per_block if stored is None else None)
        warn_of_ignored_variables()
        start = saving.record(layout, options, misbehaving, is_new=stored is None)
        if not as_json:
            _announce(layout, options, followers, misbehaving, start)
        if not detach:
            _run(layout, options, as_json)
            return
    # The lock is released here, so that the detached supervisor can take it.
    _detach(layout, options, as_json)


def _detach(layout: Layout, options: Options, as_json: bool) -> None:
    """Start the network in the background, and print its addresses once it is ready."""
    seconds = start_detached(layout, lambda sentence: click.echo(sentence, err=True))
    if as_json:
        print_json({"event": "ready", "seconds": round(seconds, 2)} | describe(layout, options))
    else:
        print_addresses(layout, options)
        click.echo(next_steps(layout, options, is_detached=True))
        click.echo(ready_after(options, seconds, own_command("down", layout.folder)))


def _export_settings(abi_paths: tuple[Path, ...], compilers: tuple[Path, ...], **texts: str | None) -> None:
    """Set the environment variables of the given options. All child processes inherit them, including a detached supervisor."""
    os.environ.pop(STORAGE_VARIABLE, None)  # It is read as --storage, and reaches the nodes through their files.
    os.environ.update({PREFIX + name.upper(): text for name, text in texts.items() if text is not None})
    if abi_paths:
        check_abis(abi_paths)
        os.environ["SHARDNET_ABI"] = json.dumps([str(path.absolute()) for path in abi_paths])
    if compilers:
        from node.verification.compilers import find_compilers

        find_compilers(compilers)
        os.environ["SHARDNET_COMPILERS"] = json.dumps([str(path.absolute()) for path in compilers])


def _announce(layout: Layout, options: Options, followers: list[int], misbehaving: Mapping[int, str], start: Start | None) -> None:
    click.echo(f"starting {counted(len(options.here), 'nodes')} with {counted(options.shards, 'shards')} in {layout.folder}")
    click.echo(describe_committees(options))
    click.echo(describe_forgery(options))
    for line in (*describe_year(options), *describe_growth(options, configured_nodes(layout, options, os.environ))):
        click.echo(line)
    for node in followers:
        click.echo(f"node {node} starts from scratch and does not vote, because its validator keys were deleted")
    for node, name in sorted(misbehaving.items()):
        click.echo(f"node {node} breaks the rules: {name}")
    if start is not None:
        print_start(start)


def _check_keep(layout: Layout, options: Options, stored: Options | None, is_given: bool) -> None:
    """Raise `InvalidConfig` if `keep` (how much history to retain) is invalid. If --keep was given, unset its environment variable."""
    if is_given or stored is None:
        check_keep(options)
    if is_given:
        os.environ.pop(KEEP_VARIABLE, None)
    else:
        check_other_keeps(None if stored is None else layout, options, os.environ)


def _check_accounts(
    layout: Layout,
    options: Options,
    stored: Options | None,
    mnemonic: str | None,
    funding: Path | None,
    alloc: Path | None,
    cap_coins: int | None,
) -> tuple[Accounts | None, tuple[GenesisAccount, ...]]:
    """Return the own accounts (None for the public ones), and those that --alloc adds to a new network. Raise `UserError` if invalid."""
    if stored is not None:
        accounts = resume_accounts(layout, mnemonic, funding)
        if alloc is not None:
            require_same_alloc(layout, alloc, cap_coins)
        return accounts, ()
    accounts = new_accounts(layout, mnemonic, funding)
    allocated = new_alloc(layout, alloc, cap_coins, accounts)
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
    if "storage" in given:
        unmark_default_storage(layout, options)
    if given:
        store_settings(layout, options, given)
    if accounts is not None:
        supply_faucet_keys(layout, options, accounts)


def _warn_of_access(layout: Layout, options: Options, accounts: Accounts | None) -> None:
    is_lost = accounts is None and layout.genesis.exists() and not is_funded(layout, PUBLIC)
    if is_lost:
        problem = f"the genesis does not fund the public accounts, and {layout.accounts} is missing"
        click.echo(f"warning: {problem}: if the network has its own mnemonic, give --mnemonic once", err=True)
    if is_exposed_here(options.listen_host):
        warn_of_open_access(options, accounts is not None or is_lost)
    if is_development_chain(layout) and allows_any_origin(layout, 0, os.environ):
        click.echo("warning: any web page that you open can reset these chains: prevent that with --no-cors or --allow-origin", err=True)


def _check_and_rebuild(layout: Layout, stored: Options, given: dict[str, Any]) -> list[int]:
    """Check that an existing network can resume, and repair its files. Return the nodes that lost their keys.

    A storage format that is ignored is removed from `given`.
    """
    inventories = take_inventories(layout, stored)
    compact = [node for node, inventory in inventories.items() if inventory.is_compact]
    if keeps_compact(layout, given, compact):
        del given["storage"]
    _warn(require_intact_copies(layout, stored, list(inventories.values())))
    followers = rebuild_nodes(layout, stored)
    _warn(restore_compact(layout, stored, compact))
    return followers


def _warn(warnings: list[str]) -> None:
    for warning in warnings:
        click.echo(f"warning: {printable(warning)}", err=True)


def _run(layout: Layout, options: Options, as_json: bool) -> None:
    display = choose_display(layout, options, as_json)
    try:
        Supervisor(layout, options, display).run()
    finally:
        if isinstance(display, TableDisplay):
            display.close()
    if not as_json:
        click.echo("stopped; the same command continues the chains")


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
