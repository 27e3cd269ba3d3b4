"""Defines anvil's flags for `shardnet dev` and `shardnet-anvil`. Each flag is implemented, harmless, warned of, or refused."""

from __future__ import annotations

import io
import re
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import click

from primitives.dev_accounts import TEST_ACCOUNT_COINS
from primitives.errors import StartupRefused
from primitives.forks import FORKS
from primitives.support.code_size import CODE_SIZE_LIMIT_MAX
from shardnet.cli.option_types import UserPath
from shardnet.cli.origin_options import origin_options
from shardnet.cluster.fork_options import FORK_NAMES, HARDFORK_HELP
from shardnet.dev.settings import ANVIL_GAS_LIMIT, DERIVATION_PATH, GAS_LIMIT

Decorator = Callable[[Callable[..., Any]], Callable[..., Any]]

DEFAULT_HOST = "127.0.0.1"
# Limits of genesis and of the development controls. The modules that define them are too slow to import for --help.
GAS_LIMIT_MIN = 21_000
GAS_LIMIT_MAX = 2**64 - 1
BASE_FEE_MAX = 2**64 - 1
TIMESTAMP_MAX = 253_402_300_799
HARMLESS = (
    "--gas-price=", "--steps-tracing --tracing", "--print-traces --enable-trace-printing", "--disable-console-log --no-console-log",
    "-j --threads --jobs=", "--cache-path=", "--color=", "--md", "-v --verbosity", "--compute-units-per-second=",
    "--no-rate-limit --no-rpc-rate-limit",
)  # fmt: skip
"""Flags that change no result, each with its aliases. `=` marks a value, and `?` an optional one.

They tune anvil's output, threads and caches. anvil reads `--gas-price` only before London, and opcode traces need no flag here.
"""
_KEEPS_HISTORY = "old blocks and their states stay readable, unless --keep prunes them"
WARNED = {
    "--memory-limit=": "only gas limits the memory of a call",
    "--no-request-size-limit": "a request may still have at most 5 MiB",
    "--prune-history?": _KEEPS_HISTORY, "--transaction-block-keeper=": _KEEPS_HISTORY, "--max-persisted-states=": _KEEPS_HISTORY,
    "--preserve-historical-states": "--state always saves the history, and --dump-state only the latest accounts",
}  # fmt: skip
"""Flags that set anvil's resource limits, each with the behaviour here. They only cause a warning, so that anvil's command lines run."""
REFUSED = {
    "--fork-transaction-hash=": "use --fork-block-number",
    "--mnemonic-random?": "give a phrase with --mnemonic", "--mnemonic-seed-unsafe=": "give a phrase with --mnemonic",
    "--init=": "load accounts with --load-state", "--number=": "every chain starts at block 0, so use anvil_mine",
    "--ipc --ipcpath?": "connect by HTTP or WebSocket", "--config-out=": "shardnet dev --json prints the accounts",
    "--mixed-mining": "use automine or --block-time", "--max-transactions=": "limit blocks with --gas-limit",
    "--order=": "blocks order transactions by their fees, so leave it out",
    "--disable-pool-balance-checks": "fund the sender with anvil_setBalance",
    "--disable-default-create2-deployer --no-create2": "clear the deployer with anvil_setCode and anvil_setNonce",
    "-n --network=": "shards are Ethereum chains, so leave it out", "--optimism": "shards are Ethereum chains, so leave it out",
    "--celo": "shards are Ethereum chains, so leave it out",
}  # fmt: skip
"""Flags that would change results, in the notation of `HARMLESS`, each with its remedy."""
_OUR_VALUES = {"number": "0", "order": "fees", "network": "ethereum"}
"""For some unsupported flags, the one value that is accepted because it matches our behaviour."""
_NUMBER = re.compile(r"\+?[0-9]{1,20}")
_LATEST = [fork.name for fork in FORKS if not fork.is_provisional][-1]
_FORKS = {name: name for name in FORK_NAMES} | {"latest": _LATEST, "bpo1": "osaka", "bpo2": "osaka"}
"""The EVM fork to use for each hard fork name. `latest` is the newest that is not provisional. BPO forks only change blobs."""


def warn(context: click.Context, sentence: str) -> None:
    """Print a warning about a flag to stderr. For `shardnet-anvil`, add it to `deferred_warnings` instead."""
    click.echo(f"warning: {sentence}", deferred_warnings(context) if context.command.name == "anvil" else None, err=True)


def deferred_warnings(context: click.Context) -> io.StringIO:
    """Return the buffer of warnings that `shardnet-anvil` prints to stdout after its address.

    Launchers such as prool kill an anvil that writes to stderr. Others read the address from the first line.
    """
    buffer: io.StringIO = context.meta.setdefault("shardnet.deferred_warnings", io.StringIO())
    return buffer


def last_host(context: click.Context, option: click.Parameter, hosts: Sequence[str]) -> str:
    """Return the last --host. Warn if there are others, because anvil listens on each."""
    if len(set(hosts)) > 1:
        remedy = "for several addresses, give one name that has them all, such as localhost"
        warn(context, f"only the last --host is used, {hosts[-1]}, while anvil listens on each: {remedy}")
    return hosts[-1] if hosts else DEFAULT_HOST


def capped_number(minimum: int, maximum: int, context: click.Context, option: click.Parameter, text: str | None) -> int | None:
    """Return a flag's number, lowered to `maximum`. Raise `click.BadParameter` unless it is a whole number of at least `minimum`."""
    if text is None:
        return None
    if not _NUMBER.fullmatch(text) or int(text) < minimum:
        raise click.BadParameter(f"{text!r} is not valid: write a whole number of at least {minimum}")
    return min(int(text), maximum)


def _code_size(context: click.Context, option: click.Parameter, text: str | None) -> int | None:
    if text is None:
        return None
    if not _NUMBER.fullmatch(text):
        raise click.BadParameter(f"{text!r} is not a number of bytes: write one like 49152")
    if int(text) > CODE_SIZE_LIMIT_MAX:
        warn(context, f"--code-size-limit is lowered to {CODE_SIZE_LIMIT_MAX}, because a transaction has at most 128 KiB")
    return min(int(text), CODE_SIZE_LIMIT_MAX)


def _unimplemented(notation: str) -> Decorator:
    """Return a hidden option for a flag of `HARMLESS`, `WARNED` or `REFUSED`."""
    names = notation.rstrip("=?").split()
    name = next(each for each in names if each.startswith("--"))

    def check(context: click.Context, option: click.Parameter, value: object) -> None:
        if value in (None, False) or str(value).lower() == _OUR_VALUES.get(option.name or ""):
            return
        if notation in REFUSED:
            raise StartupRefused(f"anvil's {name} is not supported: {REFUSED[notation]}")
        if notation in WARNED:
            warn(context, f"anvil's {name} is ignored: {WARNED[notation]}")

    kinds: dict[str, dict[str, Any]] = {"=": {}, "?": {"is_flag": False, "flag_value": ""}}
    return click.option(*names, hidden=True, expose_value=False, callback=check, **kinds.get(notation[-1], {"is_flag": True}))


def _fork(context: click.Context, option: click.Parameter, name: str | None) -> str | None:
    if name is not None and name.lower() not in _FORKS:
        choices = f"{', '.join(FORK_NAMES[:-1])} or {FORK_NAMES[-1]}"
        raise StartupRefused(f"--hardfork {name} is not supported: use {choices}, which also run earlier forks' code")
    return None if name is None else _FORKS[name.lower()]


def dump_path(context: click.Context, option: click.Parameter, path: Path | None) -> Path | None:
    """Return the file path for an option such as `--dump-state`. As in anvil, a folder stands for the `state.json` inside it."""
    return path / "state.json" if path is not None and path.is_dir() else path


ANVIL_FLAGS: tuple[Decorator, ...] = (
    click.option("-m", "--mnemonic", metavar="PHRASE", help="BIP-39 phrase of the test accounts."),
    click.option("--derivation-path", metavar="PATH", show_default=DERIVATION_PATH, help="Path of the accounts, without their index."),
    click.option(
        "--balance", "balance_coins", type=click.IntRange(0), show_default=str(TEST_ACCOUNT_COINS), help="Coins of each test account."
    ),
    click.option(
        "--hardfork",
        metavar="|".join(FORK_NAMES),
        callback=_fork,
        show_default="osaka",
        help=f"{HARDFORK_HELP} A forked chain that follows Amsterdam selects it.",
    ),
    click.option(
        "--gas-limit",
        type=click.IntRange(GAS_LIMIT_MIN, GAS_LIMIT_MAX),
        show_default=f"{GAS_LIMIT}; shardnet-anvil: {ANVIL_GAS_LIMIT}",
        help="Gas limit of a block.",
    ),
    click.option("--disable-block-gas-limit", "has_highest_gas_limit", is_flag=True, help="Use a --gas-limit of 2^40."),
    click.option(
        "--enable-tx-gas-limit", "--tx-gas-limit", "has_gas_cap", is_flag=True, default=None, help="Cap a transaction's gas (EIP-7825)."
    ),
    click.option(
        "--base-fee",
        "--block-base-fee-per-gas",
        "base_fee_wei",
        type=click.IntRange(0, BASE_FEE_MAX),
        show_default="1000000000",
        help="Base fee of the first block, in wei. A fee of 0 stays 0.",
    ),
    click.option(
        "--disable-min-priority-fee",
        "--no-priority-fee",
        "suggests_tip",
        flag_value=False,
        default=True,
        help="Let eth_gasPrice return the base fee without a tip.",
    ),
    click.option(
        "--code-size-limit",
        "code_bytes_max",
        callback=_code_size,
        metavar="BYTES",
        help=f"Size limit of a contract's code, at most {CODE_SIZE_LIMIT_MAX}. Init code may be twice as large.",
    ),
    click.option(
        "--disable-code-size-limit", "has_highest_code_limit", is_flag=True, help=f"Use a --code-size-limit of {CODE_SIZE_LIMIT_MAX}."
    ),
    click.option(
        "--slots-in-an-epoch",
        "slots_per_epoch",
        callback=partial(capped_number, 0, 2**64),
        metavar="BLOCKS",
        help="Keep the block tag safe this many blocks behind latest, and finalized twice as many.",
    ),
    click.option("--timestamp", type=click.IntRange(0, TIMESTAMP_MAX), show_default="now", help="Unix time of genesis."),
    click.option("--no-mining", "--no-mine", "mines_manually", is_flag=True, help="Mine only on request, as by evm_mine."),
    click.option("--auto-impersonate", "--auto-unlock", "impersonates_all", is_flag=True, help="Let any account send without its key."),
    click.option("--load-state", type=UserPath(path_type=Path), callback=dump_path, help="Load an anvil dump's accounts into shard 0."),
    click.option("--dump-state", type=UserPath(path_type=Path), callback=dump_path, help="Save shard 0's accounts as an anvil dump."),
    click.option(
        "-s",
        "--state-interval",
        "save_interval_s",
        type=click.IntRange(1, 10**9),
        default=30,
        show_default=True,
        metavar="SECONDS",
        help="Time between saves, besides the one at exit.",
    ),
    origin_options,
    *map(_unimplemented, (*HARMLESS, *WARNED, *REFUSED)),
)
