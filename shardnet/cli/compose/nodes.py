"""Completes the settings of a node that Compose runs.

The Compose file cannot do this with default values, because a variable would replace a list that the user has edited in `node.toml`.
"""

from __future__ import annotations

import os
from pathlib import Path

import click

from node.config import NodeConfig, load_config
from shardnet.cli.compose.privacy import MARKER, is_privacy_requested, is_public, public_network_error
from shardnet.cli.warnings import check_abis
from shardnet.client.abis.files import artifact_files
from shardnet.cluster.layout import Layout


def adapt_to_compose(settings: NodeConfig, config: Path, workspace: Path) -> NodeConfig:
    """Return `settings` with the workspace's ABIs and the host names in `config`. Raise `UserError` if PRIVATE_NETWORK forbids a start."""
    if (is_privacy_requested() or MARKER.exists()) and is_public(Layout(settings.genesis.parent)):
        raise public_network_error()
    # Commands in a container reach the nodes by their service names, which the file lists.
    hosts = dict.fromkeys((*load_config(config, {}).allowed_hosts, *settings.allowed_hosts))
    contracts = workspace / "out"
    if not os.access(contracts, os.R_OK | os.X_OK):
        click.echo("warning: the folder of contracts (CONTRACTS_DIR) cannot be read: make it readable by all users", err=True)
    elif artifact_files([contracts]):  # An empty folder is normal.
        check_abis([contracts])
    return settings.model_copy(update={"allowed_hosts": tuple(hosts), "abi": (*settings.abi, contracts)})
