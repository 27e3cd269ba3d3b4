"""Gives the explorer the ABIs of the project in whose folder `shardnet start` was run.

See docs/contributing/decisions/settings.md#start-and-up.

The folder reaches the nodes in a variable that is not a setting, so it is never saved. Each node decides from its own settings whether to
publish the ABIs, and then watches the build folders as `dev` does. The project may be compiled or cleaned while the network runs.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from shardnet.cli.warnings import is_exposed_here
from shardnet.client.abis.files import build_folders
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.processes import environment_of
from shardnet.cluster.supervisor import find_supervisor

if TYPE_CHECKING:
    from node.config import NodeConfig

PROJECT_VARIABLE = "PROJECT_FOR_SHARDNET"
"""The name does not start with `SHARDNET_`, because those variables are settings."""


def offer_project() -> None:
    """Offer the current folder to the nodes that this process starts."""
    os.environ[PROJECT_VARIABLE] = os.getcwd()


def is_offered(layout: Layout) -> bool:
    """Return whether the running network in a folder was started with the offer of the current folder."""
    supervisor = find_supervisor(layout)
    environment = None if supervisor is None else environment_of(supervisor)
    return environment is not None and environment.get(PROJECT_VARIABLE) == os.getcwd()


def project_of(config: NodeConfig) -> Path | None:
    """Return the folder of the project whose ABIs a node publishes, or None.

    Every client can read them, so a node that other machines can reach publishes none. `allowed_hosts` is the sign of a reverse proxy.
    """
    folder = os.environ.get(PROJECT_VARIABLE)
    if not folder or "abi" in config.model_fields_set or config.allowed_hosts or is_exposed_here(config.listen_host):
        return None
    return Path(folder)


def published_folders(layout: Layout, options: Options) -> list[str]:
    """Return the build folders whose ABIs the network's first node publishes because of `offer_project`."""
    folders = build_folders(Path())
    if not folders:
        return []
    from node.config import load_config  # slow to import

    config = load_config(layout.config(options.here[0]), {})
    return [] if project_of(config) is None else [f"{folder}/" for folder in folders]
