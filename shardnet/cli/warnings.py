"""Warnings about risky or ineffective settings, printed before a network starts."""

from __future__ import annotations

import ipaddress
import os
from collections.abc import Sequence
from dataclasses import replace

import click

from primitives.settings.controls import NO_CONTROLS
from primitives.settings.message_limit import OPTION, SAFE_MESSAGES_MIN
from primitives.support.texts import printable
from shardnet.cluster.environment import explain_ignored
from shardnet.cluster.fork_options import schedule_of
from shardnet.cluster.generation.storage import COMPACT, FULL, NOT_FOR_DEVELOPMENT
from shardnet.cluster.layout import Options
from shardnet.cluster.upgrading.consequences import LARGEST_GAS, describe_low_gas_limit

FAUCET_OFF_OPTION = "--no-faucet"


def is_exposed_here(host: str) -> bool:
    """Return whether a server that listens on `host` on this machine gets an address other than loopback. This may resolve a name."""
    if _is_loopback(host):
        return False
    from p2p.hosts import UnresolvedHost, resolve_host

    try:
        return not all(map(_is_loopback, resolve_host(host)))
    except UnresolvedHost:
        return False  # The server reports this, and does not start.


def warn_if_exposed(host: str) -> None:
    """Warn if other machines can reach the network, because the keys of the test accounts are public."""
    if not _is_loopback(host):
        click.echo(
            f"warning: {host} can be reached from outside, and the keys of the test accounts are public: "
            "anyone who can reach the ports can spend their coins",
            err=True,
        )


def warn_of_missing_controls(options: Options, has_controls: bool) -> None:
    """Warn if the options request the development controls, unless the genesis `has_controls`."""
    if options.dev_controls and not has_controls:
        click.echo(f"warning: {NO_CONTROLS}", err=True)


def warn_of_open_access(options: Options, has_own_accounts: bool) -> None:
    """Warn about the ways in which anybody who reaches a local network from another machine can get coins."""
    if not has_own_accounts:
        warn_if_exposed(options.listen_host)
    elif not _is_loopback(options.listen_host):
        exposed = f"warning: {options.listen_host} can be reached from outside, and anyone who can reach the ports can"
        if options.nodes == 1 and options.dev_controls:
            click.echo(f"{exposed} set balances and reset the chains: prevent that with --no-dev-controls", err=True)
        elif options.faucet:
            click.echo(f"{exposed} get coins from the faucet: turn it off with {FAUCET_OFF_OPTION}", err=True)


def warn_if_unreachable(options: Options, hosts: Sequence[str]) -> None:
    """Warn if nodes on several machines listen on a loopback address and so cannot reach each other."""
    if _is_loopback(options.listen_host) and not all(map(_is_loopback, hosts)):
        every = "::" if any(":" in host for host in hosts) else "0.0.0.0"
        click.echo(f"warning: other machines cannot reach nodes that listen on {options.listen_host}: add --listen-host {every}", err=True)


def warn_of_low_gas_limit(options: Options) -> None:
    """Warn if the genesis has or schedules Amsterdam, and its block gas limit is too low for some contracts at that fork's prices."""
    has_state_gas = any(fork.prices.has_state_gas for fork in schedule_of(options.fork_options))
    if has_state_gas and (problem := describe_low_gas_limit(options.gas_limit)):
        click.echo(f"warning: {problem}: for larger ones, create the network with --gas-limit {LARGEST_GAS} or more", err=True)


def warn_of_low_message_limit(messages: int | None) -> None:
    """Warn if a block may send fewer messages than its required deliveries can, which never wait for room."""
    if messages is not None and messages < SAFE_MESSAGES_MIN:
        problem = "a call from another shard can fail with OutboxFull() if it sends messages itself"
        click.echo(f"warning: {problem}: to rule that out, set {OPTION} to {SAFE_MESSAGES_MIN} or more", err=True)


def with_usable_storage(options: Options, is_development: bool) -> Options:
    """Return the options with the format that the nodes will write. Warn if a development chain cannot have the one selected."""
    if not is_development or options.storage != COMPACT:
        return options
    click.echo(f"warning: {NOT_FOR_DEVELOPMENT}", err=True)
    return replace(options, storage=FULL)


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def warn_of_ignored_variables() -> None:
    """Warn about `SHARDNET_*` variables that are not passed on to the nodes."""
    for sentence in explain_ignored(os.environ):
        click.echo(f"warning: {printable(sentence)}", err=True)
