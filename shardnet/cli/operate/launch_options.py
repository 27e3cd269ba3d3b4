"""The options that `shardnet start` and `shardnet up` share."""

from __future__ import annotations

import os
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Any

import click

from node.faults.personas.names import PERSONA_NAMES
from primitives.errors import StartupRefused
from primitives.settings.table import SETTINGS
from shardnet.cli.abi_loading import check_abis
from shardnet.cli.alloc import alloc_options
from shardnet.cli.operate.access_options import access_options, apply_no_cors
from shardnet.cli.option_types import UserPath
from shardnet.cli.options import compilers, data_dir, delivery_nonces, given_options, network_options, stacked
from shardnet.cluster.backups.guard import refuse_saved_copy
from shardnet.cluster.environment import SHARED
from shardnet.cluster.generation.storage import STORAGE_VARIABLE
from shardnet.cluster.given import new_options
from shardnet.cluster.layout import Layout, Options, how_to_start, node_options, read_hosts
from shardnet.cluster.settings.changes import Changes, read_changes

_ONE_TIME = frozenset(each.name for each in SETTINGS if each.is_one_time)


class _SettingName(click.Choice[str]):
    """The name of a setting, which may have hyphens in place of its underscores."""

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        return super().convert(value.replace("-", "_"), param, ctx)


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
        multiple=True,
        type=UserPath(path_type=Path),
        metavar="PATH",
        help="File or folder with ABIs for the explorer, such as out/. May be repeated.",
    ),
    compilers,
    delivery_nonces,
    click.option(
        "--save/--no-save",
        default=True,
        show_default=True,
        help="Save the options and SHARDNET_* variables for later starts. The ports, --host and --storage are always saved.",
    ),
    click.option(
        "--forget",
        multiple=True,
        type=_SettingName(sorted(SHARED - _ONE_TIME - {"storage"})),
        metavar="SETTING",
        help="Return a saved setting, such as compilers or allowed_hosts, to its default. May be repeated.",
    ),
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
    """A user's request to create or resume a network."""

    layout: Layout
    given: dict[str, Any]
    """The fields of `Options` that the user gave, except those in `unsaved`."""
    saved: Changes
    """The changes to the saved settings."""
    unsaved: Changes
    """The changes for this start only."""
    keep_source: str
    """The option or variable that an error about `keep` names."""
    personas: tuple[str, ...]
    mnemonic: str | None
    funding: Path | None
    alloc: Path | None
    cap_coins: int | None
    is_fresh: bool
    is_confirmed: bool
    """Whether --fresh may delete the chains, and SHARDNET_KEEP their history, without asking."""

    @property
    def keep_of_variable(self) -> str | None:
        """The value of SHARDNET_KEEP, or None if it is unset or an option overrides it."""
        return None if self.keep_source == "--keep" else (self.saved | self.unsaved)["keep"]


def parse_launch(values: dict[str, Any]) -> Launch:
    """Return the request for the values of `launch_options` and the variables. Raise `UserError` if a value is invalid."""
    apply_no_cors(values)
    if values["abi"]:
        check_abis(values["abi"])
    values |= {name: values[name] or None for name in ("abi", "compilers")}
    layout = Layout(values["data_dir"])
    refuse_saved_copy(layout.folder)
    flags = given_options(dict(values))
    # click has read the variable of --storage.
    variables = {name: text for name, text in os.environ.items() if name != STORAGE_VARIABLE}
    changes = read_changes(variables, {name: flags[name] for name in sorted(SHARED) if name in flags}, values["forget"])
    never_saved = _ONE_TIME if values["save"] else SHARED - {"storage"}
    saved = {name: value for name, value in changes.items() if name not in never_saved}
    of_network = {each.name for each in fields(Options)} - SHARED
    launch = Launch(
        layout=layout,
        given={name: value for name, value in flags.items() if name in of_network} | node_options(saved),
        saved=saved,
        unsaved={name: value for name, value in changes.items() if name in never_saved},
        keep_source="--keep" if "keep" in flags or "keep" not in changes else "the environment variable SHARDNET_KEEP",
        personas=values["personas"],
        mnemonic=values["mnemonic"],
        funding=values["funding"],
        alloc=values["alloc"],
        cap_coins=values["cap_coins"],
        is_fresh=values["fresh"],
        is_confirmed=values["yes"],
    )
    new_options(launch.given).check()
    if read_hosts(layout) is not None:
        # Running a validator twice gets it slashed.
        raise StartupRefused(f"the nodes in {layout.folder} are configured to run on several machines: {how_to_start(layout)}")
    return launch
