"""`shardnet-anvil`: a replacement for tools that launch anvil. Runs `shardnet dev` with anvil's defaults, output and result types."""

from __future__ import annotations

from contextlib import redirect_stderr
from pathlib import Path
from typing import Any

import click

from primitives.support.texts import printable
from shardnet.cli.develop.anvil_flags import deferred_warnings, dump_path
from shardnet.cli.develop.dev import Description, accounts_text, network_options, parse_settings, serve
from shardnet.cli.develop.fork_flags import parse_forks, warn_of_failover
from shardnet.cli.develop.help_sections import DEV_SECTIONS
from shardnet.cli.help_layout import CommandWithSections
from shardnet.cli.option_types import UserPath
from shardnet.cli.signals import until_ctrl_c
from shardnet.dev.settings import ANVIL_CHAIN_ID, ANVIL_GAS_LIMIT


def _resumes(state: Path) -> bool:
    from shardnet.dev.files.anvil_state import has_chains  # This is too slow to import for --help.

    return has_chains(state)


def _warn_of_lost_history(state: Path) -> None:
    from shardnet.dev.files.anvil_state import describe_lost_history

    if warning := describe_lost_history(state):
        click.echo(f"warning: {printable(warning)}", err=True)


@click.command(
    cls=CommandWithSections, sections=DEV_SECTIONS, context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 120}
)
@network_options(shards=1, chain_id=ANVIL_CHAIN_ID, host_variable="ANVIL_IP_ADDR")
@click.option("--state", type=UserPath(path_type=Path), callback=dump_path, help="Load the chain from this file, and save it there.")
@click.option("-q", "--quiet", "--silent", "is_quiet", is_flag=True, help="Print only the address, and then any warnings.")
@click.option("--json", is_flag=True, hidden=True, expose_value=False)
@click.version_option(None, "-V", "--version", package_name="shardnet", message="%(prog)s %(version)s")
@until_ctrl_c()
def anvil(state: Path | None, **values: Any) -> None:
    """Run a development chain in place of anvil, until Ctrl-C. It is `shardnet dev` with anvil's defaults."""
    if state is not None:
        if values["load_state"] or values["dump_state"]:
            raise click.UsageError("--state conflicts with the other state flags: leave out --load-state and --dump-state")
        values |= {"load_state": state if state.exists() else None, "state_file": state}
    defaults = {"shards": 1, "chain_id_base": ANVIL_CHAIN_ID, "gas_limit": ANVIL_GAS_LIMIT}
    if values["fork_urls"]:  # A fork keeps its chain's id, and needs room for that chain's transactions.
        defaults = {"shards": 1 + max(fork.shard for fork in parse_forks(values["fork_urls"], None, None))}
    is_resumed = state is not None and _resumes(state)
    if is_resumed:  # The file has these settings.
        defaults = {}
    warnings = deferred_warnings(click.get_current_context())

    def take_warnings() -> list[str]:
        lines = warnings.getvalue().splitlines()
        warnings.seek(0)
        warnings.truncate()
        return lines

    @click.get_current_context().call_on_close
    def explain_failed_start() -> None:
        """Print the warnings that no address preceded, because they may explain the error."""
        for line in take_warnings():
            click.echo(line)

    with redirect_stderr(warnings):
        warn_of_failover(values["fork_urls"])
        settings = parse_settings(is_anvil=True, **values | {name: values[name] or value for name, value in defaults.items()})
        if state is not None and not is_resumed:
            _warn_of_lost_history(state)

    def on_ready(description: Description) -> None:
        port = description["url"].rpartition(":")[2]
        address = f"[{settings.host}]:{port}" if ":" in settings.host else f"{settings.host}:{port}"
        accounts = [] if settings.is_quiet else accounts_text(settings, description)
        # This is one write, because a launcher may close the pipe once it has the address.
        click.echo("\n".join([*accounts, f"Listening on {address}", *take_warnings()]))

    serve(settings, on_ready)
