"""The options that `shardnet start` and `shardnet up` share."""

from __future__ import annotations

import json
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import click

from node.faults.personas.names import PERSONA_NAMES
from primitives.errors import StartupRefused
from shardnet.cli.abi_loading import check_abis
from shardnet.cli.alloc import alloc_options
from shardnet.cli.operate.access_options import access_options, apply_no_cors
from shardnet.cli.operate.saving import Saving, plan_saving, saving_options
from shardnet.cli.options import compilers, data_dir, delivery_nonces, given_options, network_options, stacked
from shardnet.cluster.environment import PREFIX
from shardnet.cluster.generation.storage import STORAGE_VARIABLE
from shardnet.cluster.given import new_options
from shardnet.cluster.layout import Layout, how_to_start, read_hosts

launch_options = stacked(
    network_options(),
    access_options,
    alloc_options,
    data_dir,
    click.option(
        "--host", "listen_host", envvar="SHARDNET_LISTEN_HOST", show_default="127.0.0.1", help="Address that all ports listen on."
    ),
    click.option("--engine", type=click.Choice(["reference", "fast"]), help="EVM engine; both give the same results.  [default: fast]"),
    click.option("--log-format", type=click.Choice(["text", "json"]), help="Format of the logs.  [default: text]"),
    click.option(
        "--persona",
        "personas",
        multiple=True,
        metavar="NAME@NODE",
        help=f"Make a node break the rules: {', '.join(PERSONA_NAMES)}. May be repeated.",
    ),
    click.option(
        "--abi",
        "abi_paths",
        multiple=True,
        type=click.Path(path_type=Path),
        metavar="PATH",
        help="File or folder with ABIs for the explorer, such as out/. May be repeated.",
    ),
    compilers,
    delivery_nonces,
    saving_options,
    click.option(
        "--fresh",
        is_flag=True,
        help="Delete the chains, keys and node.toml files, and start again with the same options and the newest protocol version.",
    ),
    click.option("--yes", is_flag=True, help="Do not ask before deleting."),
)
"""Decorator that adds the options whose values go to `parse_launch`."""


@dataclass(frozen=True, slots=True)
class Launch:
    """A user's request to create or resume a network. The settings that last for one start are in the environment."""

    layout: Layout
    saving: Saving
    """The changes to the saved settings, and the fields of `Options` that the user gave."""
    log_format: str | None
    personas: tuple[str, ...]
    mnemonic: str | None
    funding: Path | None
    alloc: Path | None
    cap_coins: int | None
    is_fresh: bool
    is_confirmed: bool
    """Whether --fresh may delete the chains without asking."""


def parse_launch(values: dict[str, Any]) -> Launch:
    """Return the request for the values of `launch_options`, and export its settings. Raise `UserError` if a value is invalid."""
    log_format = values.pop("log_format")
    _export_settings(values.pop("abi_paths"), values.pop("compilers"), log_format=log_format, engine=values.pop("engine"))
    apply_no_cors(values)
    launch = Launch(
        layout=Layout(values.pop("data_dir")),
        log_format=log_format,
        personas=values.pop("personas"),
        mnemonic=values.pop("mnemonic"),
        funding=values.pop("funding"),
        alloc=values.pop("alloc"),
        cap_coins=values.pop("cap_coins"),
        is_fresh=values.pop("fresh"),
        is_confirmed=values.pop("yes"),
        # The values that remain are the fields of `Options`.
        saving=plan_saving(values.pop("save"), values.pop("forget"), given_options(values)),
    )
    layout = launch.layout
    new_options(launch.saving.given).check()
    if read_hosts(layout) is not None:
        # Running a validator twice gets it slashed.
        raise StartupRefused(f"the nodes in {layout.folder} are configured to run on several machines: {how_to_start(layout)}")
    return launch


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
