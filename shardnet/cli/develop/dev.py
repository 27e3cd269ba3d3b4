"""`shardnet dev`: runs all chains in this process."""

from __future__ import annotations

import gc
import os
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import click

from primitives.dev_accounts import TEST_MNEMONIC
from primitives.errors import InvalidConfig, PortInUse
from primitives.forks import FORKS, FORKS_BY_NAME, OSAKA
from primitives.rules import NEWEST, VERSIONS
from primitives.settings.lists import split_list
from primitives.settings.message_limit import SendingLimit
from primitives.settings.origins import DEFAULT_ORIGINS, NO_ORIGINS
from primitives.support.code_size import CODE_SIZE_LIMIT_MAX
from shardnet.cli.abi_loading import check_abis
from shardnet.cli.alloc import alloc_options, load_alloc
from shardnet.cli.develop.anvil_flags import ANVIL_FLAGS, DEFAULT_HOST, Decorator, last_host
from shardnet.cli.develop.fork_flags import FORK_FLAGS, parse_forks
from shardnet.cli.develop.help_sections import DEV_SECTIONS
from shardnet.cli.help_layout import CommandWithSections
from shardnet.cli.option_types import FloatRange, Host, UserPath
from shardnet.cli.options import abi_paths, as_json, compilers, delivery_nonces, messages_per_block, print_json, stacked
from shardnet.cli.other_network import name_holder
from shardnet.cli.signals import until_ctrl_c
from shardnet.cli.warnings import is_exposed_here, warn_if_exposed, warn_of_low_message_limit
from shardnet.client.adapters.placements import adapter_text, parse_placement
from shardnet.client.format import counted
from shardnet.client.hints import shell_word
from shardnet.cluster.fork_options import RULES_MIN, fork_title
from shardnet.cluster.layout import SHARDS_MAX
from shardnet.dev import settings as defaults
from shardnet.dev.settings import GENESIS_GAS_LIMIT_MAX, Settings

_PORT = click.IntRange(0, 65_535)
Description = dict[str, Any]


def _check_rules(rules: int | None) -> int | None:
    """Return the value of --rules. Raise `InvalidConfig` unless that version allows the edits of the development controls."""
    usable = [version for version, features in VERSIONS.items() if features.has_free_edits]
    if rules is not None and rules not in usable:
        other = ": for older rules, use shardnet start --nodes 1" if RULES_MIN <= rules < usable[0] else ""
        raise InvalidConfig("--rules", f"must be {usable[0]} to {usable[-1]}, not {rules}{other}")
    return rules


def _has_saved_chains(state_file: Path | None) -> bool:
    """Return whether --state resumes a network. An empty file, such as one from `mktemp`, starts new chains."""
    return state_file is not None and os.path.exists(state_file) and os.path.getsize(state_file) > 0


def _host_option(variable: str | None) -> Decorator:
    return click.option(
        "--host",
        type=Host(),
        multiple=True,
        callback=last_host,
        envvar=variable,
        show_default=DEFAULT_HOST,
        help="Address that both ports listen on.",
    )


def network_options(shards: int, chain_id: int, host_variable: str | None = None) -> Decorator:
    """Return a decorator that adds the options of `dev` and `shardnet-anvil`. `shards` and `chain_id` are the defaults shown in --help."""
    return stacked(
        click.option(
            "-p", "--port", type=_PORT, show_default=str(defaults.DEFAULT_PORT), help="JSON-RPC port of all shards; 0 takes a free one."
        ),
        click.option(
            "--metrics-port",
            type=_PORT,
            show_default=f"{defaults.DEFAULT_METRICS_PORT}, or a free one",
            help="Port for the explorer and metrics.",
        ),
        _host_option(host_variable),
        click.option(
            "--allowed-hosts",
            default="",
            metavar="NAMES",
            callback=lambda context, option, text: split_list(text),
            help="Host names, with commas between them, that clients may use besides localhost and addresses, such as a container's.",
        ),
        click.option("--shards", type=click.IntRange(1, SHARDS_MAX), show_default=str(shards), help="Number of shards."),
        click.option(
            "-a",
            "--accounts",
            type=click.IntRange(0, defaults.ACCOUNTS_MAX),
            show_default=str(defaults.DEFAULT_ACCOUNTS),
            help="Number of funded test accounts.",
        ),
        click.option(
            "--chain-id-base",
            "--chain-id",
            type=click.IntRange(1, defaults.CHAIN_ID_BASE_MAX),
            show_default=str(chain_id),
            help="Chain id of shard 0; shard s has this + s.",
        ),
        click.option(
            "--rules",
            type=int,
            metavar="VERSION",
            callback=lambda context, option, rules: _check_rules(rules),
            show_default=str(NEWEST),
            help="Protocol version of a new network. A --state file keeps its own.",
        ),
        messages_per_block,
        click.option(
            "-b",
            "--block-time",
            "--blockTime",
            type=FloatRange(0.1, 300),
            metavar="SECONDS",
            help="Mine at this interval, not for each transaction.",
        ),
        click.option(
            "--repeat-timestamps", "repeats_timestamps", is_flag=True, help="Let blocks share a second, so that time keeps its pace."
        ),
        click.option(
            "--settle/--no-settle",
            "settles",
            default=True,
            show_default=True,
            help="Let a send wait for its messages, refunds and callbacks.",
        ),
        click.option("--keep", metavar="DURATION", default="all", show_default=True, help="History to keep, such as 10m."),
        abi_paths,
        *FORK_FLAGS,
        *ANVIL_FLAGS,
    )


def _code_limits(given: int | None, is_disabled: bool, hardfork: str | None) -> dict[str, int | None]:
    """Return the settings for anvil's two flags on the size of code."""
    if is_disabled and given is not None:
        raise click.UsageError("--code-size-limit and --disable-code-size-limit contradict each other: leave one out")
    if given == FORKS_BY_NAME.get(hardfork or "", OSAKA).prices.code_bytes_max:
        return {"code_bytes_max": None, "named_code_bytes_max": given}
    return {"code_bytes_max": CODE_SIZE_LIMIT_MAX if is_disabled else given}


def parse_settings(block_time: float | None, has_highest_gas_limit: bool, has_no_cors: bool, **values: Any) -> Settings:
    """Build `Settings` from the command-line options, and warn about risky ones."""
    if block_time is not None and values["mines_manually"]:
        raise click.UsageError("--no-mining and --block-time contradict each other: leave one out")
    values |= {"gas_limit": GENESIS_GAS_LIMIT_MAX} if has_highest_gas_limit else {}
    values["allow_origin"] = NO_ORIGINS if has_no_cors else values["allow_origin"] or DEFAULT_ORIGINS
    values |= _code_limits(values["code_bytes_max"], values.pop("has_highest_code_limit"), values["hardfork"])
    values["forks"] = parse_forks(values.pop("fork_urls"), values.pop("fork_block_number"), values["shards"])
    if values["fork_headers"] and not values["forks"]:
        raise click.UsageError("--fork-header is sent only to the server of a --fork-url: add that option")
    settings = Settings(block_time_ms=None if block_time is None else round(block_time * 1000), **values)
    if is_exposed_here(settings.host):
        warn_if_exposed(settings.host)
    if not _has_saved_chains(settings.state_file):
        warn_of_low_message_limit(settings.messages_per_block)
    check_abis(settings.abi_paths)
    return settings


def serve(settings: Settings, on_ready: Callable[[Description], None]) -> None:
    """Run the network until a signal stops it."""
    gc.disable()  # The imports create no garbage. The server enables it again.
    try:
        from shardnet.dev.server import run

        run(settings, on_ready)
    except PortInUse as error:
        raise name_holder(error) from None
    finally:
        gc.enable()


@click.command(
    cls=CommandWithSections,
    sections=DEV_SECTIONS,
    epilog="Example: shardnet dev --shards 3 --state chains.state\nIn a test: shardnet dev --port 0 --json --quiet",
)
@network_options(defaults.DEFAULT_SHARDS, defaults.DEFAULT_CHAIN_ID_BASE)
@click.option(
    "--state",
    "state_file",
    type=UserPath(dir_okay=False, path_type=Path),
    help="Load all chains from this file if it exists, and save them to it.",
)
@click.option(
    "--adapter",
    "adapters",
    multiple=True,
    metavar="STANDARD[@ADDRESS][=IDS][:OPTION]...",
    callback=lambda context, option, texts: tuple(map(parse_placement, texts)),
    help="Start with a strict adapter for layerzero, hyperlane or erc7786. IDS are its ids for all shards, with commas between them. "
    "The options are no-strict for the basic adapter, relayer-gas for the jobs of hyperlane, gas=NUMBER for those of erc7786, "
    "and ROLE=ADDRESS,ADDRESS for a hard-coded library or hook.",
)
@alloc_options
@compilers
@delivery_nonces
@click.option("-q", "--quiet", "is_quiet", is_flag=True, help="Do not print transactions.")
@click.option("--silent", "is_silent", is_flag=True, help="Print only the address. Warnings go to stderr.")
@as_json
@until_ctrl_c()
def dev(as_json: bool, is_quiet: bool, is_silent: bool, alloc: Path | None, delivery_nonces: str | None, **values: Any) -> None:
    """Run all chains in one process, in memory, until Ctrl-C. Each transaction is mined at once."""
    is_resumed = _has_saved_chains(values["state_file"])
    accounts = load_alloc(alloc, values.pop("cap_coins"), None, is_new=not is_resumed)
    values["alloc"] = None if alloc is None else accounts
    settings = parse_settings(is_for_program=as_json, is_quiet=is_quiet or is_silent, delivery_nonces=delivery_nonces or "wide", **values)
    serve(settings, print_json if as_json else _print_ready if is_silent else partial(_print_text, settings, is_resumed))


def accounts_text(settings: Settings, description: Description) -> list[str]:
    """Return the lines that list a network's accounts and addresses."""
    mnemonic = f" (mnemonic: {TEST_MNEMONIC})" if settings.mnemonic is None else ""
    lines = [f"Test accounts, with {counted(description['coins'], 'coins')} on each shard at genesis{mnemonic}"]
    lines += [f"  {index:>2}  {each['address']}  {each['privateKey']}" for index, each in enumerate(description["accounts"])]
    lines += ["", *(f"shard {each['shard']:<3} {each['url']}  chain id {each['chainId']}" for each in description["shards"])]
    for fork in description.get("forks", ()):
        lines.append(f"shard {fork['shard']} continues block {fork['block']} of chain {fork['chainId']} at {fork['url']}")
        if fork["chainId"] != description["shards"][fork["shard"]]["chainId"]:
            lines.append("  its chain id differs, so signatures and contracts that depend on it behave differently")
    lines += [adapter_text(each) for each in description.get("adapters", ())]
    lines += [f"the shards run {fork_title(each)}" for each in FORKS if each.name == description["hardFork"] and each.is_provisional]
    if not (limit := SendingLimit(description["rules"], description["messagesPerBlock"])).is_default:
        lines.append(limit.summary)
    return [*lines, f"explorer  {description['explorer']}", ""]


def _print_text(settings: Settings, is_resumed: bool, description: Description) -> None:
    lines = accounts_text(settings, description)
    if settings.state_file is not None:
        lines.append(f"the chains {'continue from' if is_resumed else 'start at genesis, and are saved to'} {settings.state_file}")
    if settings.port is not None:
        lines.append(f"other shardnet commands need --rpc {shell_word(description['url'])}")
    _print_ready(description, *lines)


def _print_ready(description: Description, *lines: str) -> None:
    click.echo("\n".join([*lines, f"ready at {description['url']}; Ctrl-C stops it"]))
