"""Entry point of the `shardnet` command. Imports each subcommand on demand, so that startup is fast."""

from __future__ import annotations

# `_signal` is built in and imports instantly. While this module loads, Ctrl-C exits without a traceback.
import _signal  # type: ignore[import-not-found]

_is_interruptible = _signal.getsignal(_signal.SIGINT) is _signal.default_int_handler
if _is_interruptible:
    _signal.signal(_signal.SIGINT, _signal.SIG_DFL)

import os

from primitives.hash_backend import ETH_HASH_BACKEND

# eth_hash picks its backend on first import, and every process must get the fast one.
os.environ.setdefault("ETH_HASH_BACKEND", ETH_HASH_BACKEND)

import importlib
import json
import sys
from collections.abc import Sequence
from typing import NoReturn

import click

from node.open_files import raise_open_files_limit
from primitives.errors import UserError
from shardnet.client.hints import NAME, own_command

_COMMANDS = {
    "init": ("shardnet.cli.init", "Write a cross-shard project with forge, viem and pytest tests."),
    "dev": ("shardnet.cli.dev", "Run all chains in one process, for developing and testing applications."),
    "up": ("shardnet.cli.up", "Start or resume a local network."),
    "down": ("shardnet.cli.network", "Stop the network in a folder."),
    "status": ("shardnet.cli.status", "Show the state of each node and chain."),
    "logs": ("shardnet.cli.network", "Show the logs of the nodes."),
    "genesis": ("shardnet.cli.genesis", "Write the genesis file, configurations and keys of a network."),
    "node": ("shardnet.cli.node", "Run one node in the foreground."),
    "send": ("shardnet.cli.send", "Send a transaction within a shard or to another, and follow it."),
    "trace": ("shardnet.cli.trace", "Show the calls of a transaction and its messages on all shards."),
    "deploy": ("shardnet.cli.deploy", "Deploy a compiled contract at the same address on every shard."),
    "faucet": ("shardnet.cli.faucet", "Send test coins to an address."),
    "balance": ("shardnet.cli.balance", "Show the balance of an account on all shards."),
    "token": ("shardnet.cli.token", "Deploy, send and check a token that moves between shards."),
    "pay": ("shardnet.cli.pay", "Pay through payment channels."),
    "bridge": ("shardnet.cli.bridge", "Send coins to another chain, such as anvil, and back."),
    "rollup": ("shardnet.cli.rollup", "Run a rollup that settles on a shard."),
    "placement": ("shardnet.cli.placement", "Show the load of shards, and where contracts should live."),
    "stake": ("shardnet.cli.stake", "Delegate coins to validators, and manage validators."),
    "gov": ("shardnet.cli.gov", "Vote on parameters of the economy and on payments from the treasury."),
    "economy": ("shardnet.cli.economy", "Show the coin flows of past epochs, or simulate policies."),
    "scenario": ("shardnet.cli.scenario", "Play revenue models, and check that the money adds up."),
    "audit": ("shardnet.cli.audit", "Check that all balances add up to the recorded supply."),
    "verify-receipt": ("shardnet.cli.verify_receipt", "Check offline that a message between shards is final."),
    "chaos": ("shardnet.cli.chaos", "Inject temporary failures into a local network."),
    "fault": ("shardnet.cli.fault", "Temporarily disrupt the messages between two shards."),
    "simulate": ("shardnet.cli.simulate", "Run a simulated network. The same seed repeats the run."),
    "bench": ("shardnet.cli.bench", "Run a benchmark."),
}
CONTEXT_SETTINGS: dict[str, object] = {"help_option_names": ["-h", "--help"], "max_content_width": 120}
"""Click settings shared by all commands, including the benchmarks."""


class _LazyGroup(click.Group):
    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(_COMMANDS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in _COMMANDS:
            return None
        command = getattr(importlib.import_module(_COMMANDS[cmd_name][0]), cmd_name.replace("-", "_"))
        assert isinstance(command, click.Command)
        return command

    def resolve_command(self, ctx: click.Context, args: list[str]) -> tuple[str | None, click.Command | None, list[str]]:
        try:
            return super().resolve_command(ctx, args)
        except click.exceptions.NoSuchCommand as error:
            raise click.exceptions.NoSuchCommand(error.command_name, possibilities=_COMMANDS, ctx=ctx) from None

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        with formatter.section("Commands"):
            formatter.write_dl([(name, message) for name, (_, message) in _COMMANDS.items()])


@click.group(cls=_LazyGroup, context_settings=CONTEXT_SETTINGS, epilog="Example: shardnet up --nodes 4 --shards 2")
@click.version_option(package_name="shardnet")
def cli() -> None:
    """A sharded Ethereum test network on this machine."""


def main(arguments: Sequence[str] | None = None) -> NoReturn:
    """Run the `shardnet` command line and exit."""
    run_and_exit(cli, NAME, sys.argv[1:] if arguments is None else arguments)


def run_and_exit(command: click.Command, name: str, arguments: Sequence[str]) -> NoReturn:
    """Run a click command and exit with 0 on success, 1 on failure, or 2 for invalid options or a refused start."""
    raise_open_files_limit()
    try:
        code = _run(command, name, arguments)
        sys.stdout.flush()
    except BrokenPipeError:
        # The reader closed the pipe. Keep the interpreter from flushing the remaining output.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        code = 1
    sys.exit(code)


def _run(command: click.Command, name: str, arguments: Sequence[str]) -> int:
    try:
        # A command that returns an integer has printed its own output, and the integer is its exit code.
        code = command.main(args=list(arguments), prog_name=name, standalone_mode=False)
    except click.exceptions.NoArgsIsHelpError as error:
        error.show()
        return error.exit_code
    except click.ClickException as error:
        return _report_error(arguments, _usage_message(error), error.exit_code)
    except (click.Abort, KeyboardInterrupt):
        return _report_error(arguments, "interrupted before it finished", 1)
    except UserError as error:
        return _report_error(arguments, str(error), error.exit_code)
    except BrokenPipeError:
        raise
    except OSError as error:
        if error.filename is None:
            raise
        return _report_error(arguments, f"{error.filename}: {error.strerror}; choose another path, or make this one accessible", 1)
    return code if isinstance(code, int) else 0


def _usage_message(error: click.ClickException) -> str:
    """Format a click error as one line that points to the relevant --help."""
    text = " ".join(error.format_message().split()).rstrip(".")
    context = error.ctx if isinstance(error, click.UsageError) else None
    words = "" if context is None else " ".join([*context.command_path.split()[1:], "--help"])
    return f"{text[:1].lower()}{text[1:]}" + (f" ({own_command(words)} tells more)" if words else "")


def _report_error(arguments: Sequence[str], message: str, code: int) -> int:
    """Print an error message, also as JSON if --json was given, and return the exit code `code`."""
    click.echo(f"error: {message}", err=True)
    if "--json" in arguments:
        click.echo(json.dumps({"error": message}))
    return code


if _is_interruptible:
    _signal.signal(_signal.SIGINT, _signal.default_int_handler)
