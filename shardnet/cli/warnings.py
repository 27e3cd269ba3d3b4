"""What a person should know before a network is reachable."""

from __future__ import annotations

import ipaddress
import os
from collections.abc import Sequence

import click

from shardnet.cluster.environment import explain_ignored
from shardnet.cluster.layout import Options


def warn_if_exposed(options: Options) -> None:
    """Warns when the test accounts, whose keys are public, can be used from other machines."""
    if not _is_loopback(options.listen_host):
        click.echo(
            f"warning: {options.listen_host} can be reached from outside, and the keys of the test accounts are public: "
            "whoever reaches the ports can spend what they hold",
            err=True,
        )


def warn_if_unreachable(options: Options, hosts: Sequence[str]) -> None:
    """Warns when nodes on several machines listen where only their own machine reaches them."""
    if _is_loopback(options.listen_host) and not all(map(_is_loopback, hosts)):
        click.echo(f"warning: other machines cannot reach nodes that listen on {options.listen_host}: add --listen-host 0.0.0.0", err=True)


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def warn_of_ignored_variables() -> None:
    """Warns of environment variables that the nodes of a local network do not get."""
    for sentence in explain_ignored(os.environ):
        click.echo(f"warning: {sentence}", err=True)
