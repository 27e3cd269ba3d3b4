"""Options, option types and helpers shared by several commands."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from decimal import Decimal, InvalidOperation, localcontext
from functools import reduce
from pathlib import Path
from typing import Any, TypeVar

import click
from click.core import ParameterSource

from primitives.dev_accounts import COIN, TEST_ACCOUNTS, DevAccount
from primitives.errors import StartupRefused
from primitives.forks import FORKS, OSAKA
from primitives.limits import MESSAGES_PER_BLOCK_MAX
from primitives.rules import NEWEST
from primitives.settings.message_limit import DEFAULTS_TEXT, check_messages
from primitives.support.paths import typed_path
from primitives.support.texts import decode_text, printable
from shardnet.cli.named_accounts import MNEMONIC_VARIABLE, current_accounts
from shardnet.cli.named_accounts import running_dev as running_dev
from shardnet.cli.option_types import Float, UserPath
from shardnet.cli.other_network import require_no_network_elsewhere
from shardnet.cli.url_shard import require_known_shard, take_url_shard
from shardnet.client.format import with_checksum
from shardnet.client.hints import DEFAULT_FOLDER, CommandTarget, own_command, start_command
from shardnet.client.rpc import Client
from shardnet.cluster.fork_options import FORK_NAMES, HARDFORK_HELP, delay_flag
from shardnet.cluster.layout import SHARDS_MAX, Layout, Options, require_options
from shardnet.cluster.ownership import fetch_genesis_root, require_same_network

Command = TypeVar("Command", bound=Callable[..., Any])
URL_FILE_BYTES_MAX = 16 * 1024
KEY_VARIABLE = "SHARDNET_KEY"
KEY_FILE_BYTES_MAX = 1024


def url_or_file(context: click.Context, parameter: click.Parameter, value: str | None) -> str | None:
    """Return the URL given in an option. `@FILE` reads the URL from a file, which keeps its credentials out of the process list."""
    if value is None or not value.startswith("@"):
        return value
    try:
        with typed_path(value[1:]).open("rb") as file:
            url = decode_text(file.read(URL_FILE_BYTES_MAX), allows_code_page=True).strip()
    except OSError as error:
        raise click.BadParameter(f"cannot read {value[1:]} ({error.strerror}): name a file that holds the URL") from error
    if "/" not in url:  # The content is not quoted, because the file may be that of a key.
        raise click.BadParameter(f"{value[1:]} holds no URL: name a file with one line such as http://HOST:PORT")
    return url


def stacked(*options: Callable[[Any], Any]) -> Callable[[Command], Command]:
    """Return one decorator that adds all `options` to a command. --help lists them in the given order."""
    return lambda command: reduce(lambda decorated, option: option(decorated), reversed(options), command)


as_json = click.option("--json", "as_json", is_flag=True, help="Print JSON.")
# The options that select a network are eager, because the numbers of test accounts in other options depend on it.
data_dir = click.option(
    "--data-dir",
    type=UserPath(file_okay=False, path_type=Path),
    default=Path(".shardnet"),
    show_default=True,
    is_eager=True,
    help="Folder of the network.",
)
node_choice = click.option("--node", type=click.IntRange(0), default=0, show_default=True, is_eager=True, help="Node to send requests to.")
rpc = click.option(
    "--rpc",
    metavar="URL",
    callback=url_or_file,
    is_eager=True,
    help="JSON-RPC address of any shard (or @FILE), in place of a node of the folder.",
)
key_file = click.option("--keys", type=UserPath(dir_okay=False, path_type=Path), help="File with the key, if no node in the folder has it.")
abi_paths = click.option(
    "--abi",
    "abi_paths",
    multiple=True,
    type=UserPath(path_type=Path),
    callback=lambda context, option, paths: tuple(map(_abi_path, paths)),
    metavar="PATH",
    help="File or folder with ABIs, or a library contract's name. May be repeated.  [default: the build folders, such as out/]",
)
compilers = click.option(
    "--compiler",
    "compilers",
    multiple=True,
    type=UserPath(path_type=Path),
    metavar="PATH",
    help="solc, or a folder of its versions, with which clients can verify contracts. May be repeated.",
)
delivery_nonces = click.option(
    "--delivery-nonces",
    type=click.Choice(["wide", "short"]),
    help="Nonces of deliveries in blocks before protocol version 5. short fits indexers' 32 bits.  [default: wide]",
)
messages_per_block = click.option(
    "--messages-per-block",
    type=int,
    callback=lambda context, option, count: check_messages(count),
    show_default=DEFAULTS_TEXT,
    help=f"Messages that a block may send to other shards, 1 to {MESSAGES_PER_BLOCK_MAX}. The limits on their bytes and backlog follow.",
)

_COIN_DIGITS_MAX = 200
"""Decimal precision for converting coins to wei. The default of 28 digits would round the amount."""


def network_options() -> Callable[[Command], Command]:
    """Return a decorator that adds the options of a new network. Omitted options arrive as None."""
    return stacked(
        click.option("--nodes", type=int, show_default="4", help="Number of nodes."),
        click.option("--validators-per-node", type=int, show_default="1", help="Number of validators per node."),
        click.option("--shards", type=int, show_default="2", help="Number of shards."),
        click.option("--block-time", type=Float(), metavar="SECONDS", show_default="1", help="Time between blocks when there is work."),
        click.option(
            "--idle-block-time", type=Float(), metavar="SECONDS", show_default="5", help="Time between blocks when there is none."
        ),
        click.option(
            "--network-delay",
            type=Float(),
            metavar="SECONDS",
            show_default="0.25",
            help="Delay between nodes that consensus timeouts assume, 0.1 to 2.",
        ),
        click.option("--epoch-length", type=int, show_default="60", help="Beacon blocks per epoch."),
        click.option(
            "--epochs-per-year",
            type=int,
            show_default="365",
            help="Epochs over which a year's new coins are issued, 1 to 100000. "
            "With more, stakes and the minimum deposit grow more slowly.",
        ),
        click.option("--gas-limit", type=int, show_default="150000000", help="Gas limit of a block."),
        click.option("--chain-id-base", type=int, show_default="735700", help="Chain id of shard 0; shard s has this + s."),
        click.option(
            "--committees",
            type=click.Choice(["auto", "everyone", "sampled", "wide"]),
            show_default="auto",
            help="Validators of a shard: everyone, about half of them (wide), or an equal part (sampled), which lets a minority forge "
            "blocks. auto is wide if there are 4 nodes for each of 2 or more shards, and otherwise everyone. The choice is permanent.",
        ),
        click.option(
            "--rules",
            type=int,
            metavar="VERSION",
            show_default=str(NEWEST),
            help="Protocol version of a new network. An existing network keeps its own.",
        ),
        messages_per_block,
        click.option("--hardfork", type=click.Choice(FORK_NAMES), show_default="osaka", help=HARDFORK_HELP),
        click.option("--osaka-after", type=int, metavar="SECONDS", help="Start on Prague, and change to Osaka this long after genesis."),
        *(
            click.option(delay_flag(fork), type=int, metavar="SECONDS", help=f"Change to {fork.title} this long after genesis.")
            for fork in FORKS[OSAKA.number + 1 :]
        ),
        click.option(
            "--transaction-gas-cap/--no-transaction-gas-cap",
            default=None,
            show_default="off",
            help="From Osaka on, allow a transaction at most 16,777,216 gas, as Ethereum does (EIP-7825).",
        ),
        click.option("--keep", metavar="DURATION", show_default="all", help="History to keep, such as 24h or all."),
        click.option(
            "--storage",
            type=click.Choice(["full", "compact"]),
            envvar="SHARDNET_STORAGE",
            show_envvar=True,
            show_default="compact for a new network of several nodes",
            help="Format of new records. compact needs less disk. It is permanent.",
        ),
        click.option("--rpc-port", type=int, show_default="8545", help="JSON-RPC port; node i serves shard s on this + 100 i + s."),
        click.option("--p2p-port", type=int, show_default="9000", help="Port for other nodes; node i uses this + i."),
        click.option("--metrics-port", type=int, show_default="9100", help="Port for the explorer and metrics; node i uses this + i."),
    )


on_network = stacked(data_dir, node_choice, rpc, as_json)
"""Decorator that adds --json and the options for selecting a node."""


def given_options(values: dict[str, Any]) -> dict[str, Any]:
    """Return the network options that the user gave, as fields of `Options`."""
    for name in ("block_time", "idle_block_time", "network_delay"):
        seconds = values.pop(name)
        values[name + "_ms"] = None if seconds is None else round(seconds * 1000)
    return {name: value for name, value in values.items() if value is not None}


def open_client(folder: Path, node: int, url: str | None) -> Client:
    """Open a JSON-RPC client for `url`. Without a URL, use the `shardnet dev` process or the network that runs in `folder`.

    Raise `UserError` if the network, node or URL is invalid, or if another network is using the node's port.
    """
    require_known_shard()
    url = running_dev(folder) if url is None else url
    if url is not None:
        return _close_on_exit(Client(url, place=CommandTarget(folder, node, url)))
    layout = Layout(folder)
    options = require_network(layout)
    if click.get_current_context().get_parameter_source("node") != ParameterSource.COMMANDLINE:
        node = options.here[0]
    require_node(layout, options, node)
    place = CommandTarget(folder, node)
    client = _close_on_exit(Client(options.url(node), place=place, hint=lambda: _unreachable_hint(layout, options, node)))
    require_same_network(layout, client.url, fetch_genesis_root(client))
    return client


def require_network(layout: Layout, *, finds_dev: bool = True) -> Options:
    """Return the saved options of the network in a folder. Raise an error if the folder holds no network.

    The error suggests `shardnet dev` only if the command `finds_dev` when it runs.
    """
    require_no_network_elsewhere(layout)
    if layout.folder == DEFAULT_FOLDER and not layout.folder.exists():
        remedy = f"run {start_command()}, or name a network with --data-dir"
        if finds_dev:
            remedy = f"run {own_command('dev')} or {start_command()}, or name a network with --rpc or --data-dir"
        raise StartupRefused(f"there is no network in {layout.folder.absolute()}: change to the folder where you started one, {remedy}")
    return require_options(layout)


def require_node(layout: Layout, options: Options, node: int, option: str = "--node") -> None:
    """Raise `click.BadParameter` if the network's folder has no node with this number."""
    if node not in options.here:
        nodes = f"nodes 0 to {options.nodes - 1}" if options.only is None else f"only node {', '.join(map(str, options.here))}"
        raise click.BadParameter(f"there is no node {node}: the network in {layout.folder} has {nodes}", param_hint=f"'{option}'")


def _close_on_exit(client: Client) -> Client:
    """Register the client to be closed when the command ends, and return it."""
    click.get_current_context().call_on_close(client.close)
    return client


def _unreachable_hint(layout: Layout, options: Options, node: int) -> str:
    # Imported late: most commands never search for processes.
    from shardnet.cluster.processes import explain_unresponsive, find_nodes

    others = "; choose another node with --node" if len(options.here) > 1 else ""
    return explain_unresponsive(layout, find_nodes(layout, options), node) + others


class Coins(click.ParamType[int]):
    """Option type for a decimal number of coins or tokens, which may end in `ether`. Converts it to wei."""

    name = "coins"
    _unit = "coin"

    def __init__(self, *, allows_zero: bool = True) -> None:
        self._allows_zero = allows_zero

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        if isinstance(value, int):
            return value
        unit = self._unit
        number = str(value).removesuffix("ether").strip()
        try:
            coins = Decimal(number)
        except InvalidOperation:
            form = "without commas, as 1500 or 1.5" if "," in number else "as 1.5"
            self.fail(f"{value!r} is not a number of {unit}s: write it {form}", param, ctx)
        if not self._allows_zero and coins.is_finite() and coins <= 0:
            self.fail(f"{value} is not a positive amount: write a number above 0 like 1.5", param, ctx)
        if not coins.is_finite() or coins < 0 or coins.adjusted() > 20:
            self.fail(self._out_of_range(number), param, ctx)
        too_fine = f"{number} {unit}s cannot be sent: the smallest unit of a {unit} is 1e-18"
        if coins and coins.adjusted() < -18:
            self.fail(too_fine, param, ctx)
        with localcontext(prec=_COIN_DIGITS_MAX):
            wei = coins * COIN
        if wei != wei.to_integral_value():
            self.fail(too_fine, param, ctx)
        return int(wei)

    def _out_of_range(self, number: str) -> str:
        least = "0, or a number" if self._allows_zero else "a positive number"
        return f"{number} coins cannot be sent: write {least} below 1e21, like 1.5"


class Tokens(Coins):
    """Option type for a decimal number of tokens. It lets 0 pass, for which each command has its own answer."""

    _unit = "token"

    def _out_of_range(self, number: str) -> str:
        return f"{number} is out of range: count in tokens, not in their units of 1e-18, and write a positive number below 1e21, like 1000"


def _named_account(text: str) -> DevAccount | None:
    """Return the account that a test account's number or `faucet` stands for, or None for any other text."""
    if text.isdecimal() and len(text) <= 2 and int(text) < len(TEST_ACCOUNTS):
        return current_accounts().numbered[int(text)]
    return current_accounts().faucet if text == "faucet" else None


class AddressType(click.ParamType[str]):
    """Option type for an address or the number of a test account. Converts it to a lower-case address."""

    name = "address"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        text = str(value)
        if (account := _named_account(text)) is not None:
            return account.address.lower()
        try:
            is_address = text.startswith("0x") and len(bytes.fromhex(text[2:])) == 20 and len(text) == 42
        except ValueError:
            is_address = False
        if not is_address:
            self.fail(f"{value!r} is not an address: write 0x and 40 hex digits, or the number of a test account, 0 to 9", param, ctx)
        if text[2:] not in (text[2:].lower(), text[2:].upper()) and text != with_checksum(text):
            self.fail(f"{value!r} has a letter in the wrong case (EIP-55): check it for a typo, or write it in lower case", param, ctx)
        return text.lower()


class ContractType(AddressType):
    """Option type for a contract address. Test account numbers are not accepted."""

    name = "contract"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        if not str(value).startswith("0x"):
            self.fail(f"{value!r} is not the address of a contract: write 0x and 40 hex digits", param, ctx)
        return super().convert(value, param, ctx)


class SenderType(click.ParamType[str]):
    """Option type for a private key or the number of a test account, or `@FILE` with either. Converts it to a hexadecimal key."""

    name = "key|index"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        from coincurve import PrivateKey

        text = str(value)
        is_file = text.startswith("@")
        if is_file:
            text = self._read(text[1:], param, ctx)
        if (account := _named_account(text)) is not None:
            if not account.key:
                self.fail(f"this folder lacks the key of account {text}: set {MNEMONIC_VARIABLE} to the network's mnemonic", param, ctx)
            return account.key
        try:
            key = bytes.fromhex(text.removeprefix("0x"))
            PrivateKey(key)  # Raises if the number is not a valid key.
        except ValueError:
            key = b""
        if len(key) != 32:
            # Do not echo the value: a mistyped key is still a secret.
            shown = text if text.isdecimal() and len(text) < 10 else "this"
            if is_file:
                shown = "the file's content"
            problem = f"{shown} is neither a private key (0x and 64 hex digits) nor the number of a test account, 0 to 9"
            self.fail(problem if is_file or text.isdecimal() else f"{problem}: to read the key from a file, write @FILE", param, ctx)
        return "0x" + key.hex()

    def _read(self, path: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        try:
            with typed_path(path).open("rb") as file:
                return decode_text(file.read(KEY_FILE_BYTES_MAX), allows_code_page=True).strip()
        except OSError as error:
            # The name is not quoted, because it may be the key itself.
            self.fail(f"the key's file cannot be read ({error.strerror}): write @ and the path of a file", param, ctx)


class _KeyOption(click.Option):
    """An option that rejects an empty variable. Click would use the default, which is an account whose key everybody knows."""

    def resolve_envvar_value(self, ctx: click.Context) -> str | None:
        if os.environ.get(KEY_VARIABLE) == "":
            raise click.UsageError(f"{KEY_VARIABLE} is empty: set it to a private key or @FILE, or unset it", ctx)
        return super().resolve_envvar_value(ctx)

    def get_error_hint(self, ctx: click.Context | None) -> str:
        is_variable = ctx is not None and ctx.get_parameter_source(self.name) is ParameterSource.ENVIRONMENT
        return KEY_VARIABLE if is_variable else "'--from'"


ADDRESS = AddressType()
COINS = Coins()
CONTRACT = ContractType()
SENDER = SenderType()
TOKENS = Tokens()
AMOUNT = Coins(allows_zero=False)
SHARD = click.IntRange(0, SHARDS_MAX - 1)


def key_option(role: str = "Sender", *, default: str | None = None, name: str = "key") -> Callable[[Command], Command]:
    """Return the option --from, which gives the private key of `role`. Without a default, the option or its variable is required."""
    presence: dict[str, Any] = {"required": True} if default is None else {"default": default, "show_default": True}
    help = f"{role}: a private key, @FILE with one, the number of a test account, or faucet."
    return click.option("--from", name, cls=_KeyOption, type=SENDER, envvar=KEY_VARIABLE, show_envvar=True, help=help, **presence)


def shard_of_url(help: str, flag: str = "--shard") -> Callable[[Command], Command]:
    """Return the option for the shard on which a command acts. Its default is the shard of the --rpc URL."""
    return click.option(flag, "shard", type=SHARD, default=0, callback=take_url_shard, show_default="that of --rpc, or 0", help=help)


def print_json(value: object) -> None:
    """Print a value as one line of JSON."""
    click.echo(json.dumps(value))


def reporter(as_json: bool) -> Callable[[str], None]:
    """Return a callback that prints a service's progress messages, as text or as JSON events."""
    return lambda sentence: print_json({"event": sentence}) if as_json else click.echo(printable(sentence))


def _abi_path(path: Path) -> Path:
    """Return the artifact of a library contract for its name, such as `split`, unless a file or folder has that name."""
    from shard.contracts.library import FOLDER, library_file

    file = library_file(str(path))
    return path if file is None or path.exists() else FOLDER / f"{file}.json"
