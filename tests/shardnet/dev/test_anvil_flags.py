"""anvil's flags on `shardnet dev` and `shardnet-anvil`."""

import json
import re
import subprocess
import time
import urllib.error
import urllib.request
from contextlib import closing
from functools import partial
from pathlib import Path

import click
import pytest
from websockets.exceptions import InvalidStatus
from websockets.sync.client import connect

from node.controls.runner import TIMESTAMP_MAX
from primitives.dev_accounts import COIN, FAUCET_ACCOUNT
from primitives.errors import StartupRefused
from primitives.parameters import Parameters
from shard import operations
from shardnet.cli import main
from shardnet.cli.develop import anvil_flags
from shardnet.cli.develop.anvil import anvil
from shardnet.cli.develop.dev import dev as dev_command
from shardnet.client.rpc import Client
from shardnet.client.sender import poll
from shardnet.dev.genesis import derive_accounts, make_genesis
from shardnet.dev.rules import DevParameters
from shardnet.dev.settings import GENESIS_GAS_LIMIT_MAX, Settings
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.dev.support import ANVIL, ENDLESS, RECEIVER, SENDER, running, running_anvil
from tests.shardnet.dev.test_time import HOUR
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.long

MNEMONIC = "abandon " * 11 + "about"
FIRST_OF_MNEMONIC = "0x9858EfFD232B4033E47d90003D41EC34EcaEda94"
WHALE, CONTRACT = "0x" + "5c" * 20, "0x" + "c0" * 20
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def call(url: str, method: str, *arguments: object):
    with closing(Client(url, timeout=HANG_TIMEOUT_SECONDS)) as client:
        return client.batch([(method, arguments)], "/")[0]


def latest(url: str, *fields: str) -> list[int]:
    block = call(url, "eth_getBlockByNumber", "latest", False)
    return [int(block[field], 16) for field in fields]


def allowed_origins(url: str) -> list[str]:
    """Return the origins, of a few, whose preflight succeeds."""
    allowed = []
    for origin in ("http://localhost:5173", "http://a.example", "http://b.example", "http://c.example"):
        try:
            with OPENER.open(urllib.request.Request(url, method="OPTIONS", headers={"Origin": origin})) as response:
                allowed.append(response.headers["access-control-allow-origin"])
        except urllib.error.HTTPError as refused:
            refused.close()
    return allowed


def real_anvil() -> Path:
    require_installed("anvil", PACKAGES / "@foundry-rs" / "anvil")
    return next(PACKAGES.glob("@foundry-rs/anvil-*/bin/anvil"))


def test_every_flag_of_anvil_is_known_with_the_same_arity() -> None:
    text = subprocess.run([real_anvil(), "--help"], capture_output=True, text=True, check=True).stdout
    entries = re.split(r"^ {2,6}(?=-)", text, flags=re.MULTILINE)[1:]
    assert len(entries) > 60
    for command, missing in ((anvil, {"-h", "--help"}), (dev_command, {"-h", "--help", "-V", "--version"})):
        options = {name: option for option in command.params for name in option.opts}
        for entry in entries:
            head = entry.partition("\n")[0]
            for name in set(re.findall(r"--?[\w-]+", " ".join([head, *re.findall(r"\[aliases: (.*)\]", entry)]))) - missing:
                assert options[name].is_flag == ("<" not in head), name


def test_flag_limits_equal_the_chains_limits() -> None:
    assert anvil_flags.BASE_FEE_MAX == operations.BASE_FEE_MAX
    assert DevParameters().gas_limit_min == anvil_flags.GAS_LIMIT_MIN
    assert anvil_flags.TIMESTAMP_MAX == TIMESTAMP_MAX
    assert Parameters.model_json_schema()["properties"]["gas_limit"]["maximum"] == GENESIS_GAS_LIMIT_MAX


@pytest.mark.parametrize(
    "arguments",
    [
        "--code-size-limit 0x6000",
        "--code-size-limit 30000 --disable-code-size-limit",
        "--hardfork Cancun",
        "--ipc",
        "--order fifo",
        "--number 5",
        "--gas-limit 18446744073709551616",
        "--chain-id 9007199254740992",
        "--no-mining -b 1",
        "--state a --load-state b",
        "--allow-origin ü",
    ],
)
def test_unsupported_flag_gives_a_one_line_error_with_its_name(arguments: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit, match="2"):
        main.anvil(["-p", "0", *arguments.split()])
    (line,) = capsys.readouterr().err.splitlines()
    assert arguments.split()[0] in line


@pytest.mark.parametrize(
    ("options", "flag"),
    [
        ({"mnemonic": "abandon " * 12}, "--mnemonic"),
        ({"mnemonic": "no words"}, "--mnemonic"),
        ({"mnemonic": ""}, "--mnemonic"),
        ({"derivation_path": "x/y"}, "--derivation-path"),
        ({"balance_coins": 10**10}, "--balance"),
        ({"hardfork": "prague", "has_gas_cap": True}, "--enable-tx-gas-limit"),
    ],
)
def test_invalid_genesis_value_error_names_the_flag(options: dict, flag: str) -> None:
    with pytest.raises(StartupRefused, match=flag):
        make_genesis(Settings(**options), derive_accounts(Settings(**options)))


@pytest.mark.parametrize("command", [anvil, dev_command])
def test_every_flag_without_an_effect_is_classified_once(command: click.Command) -> None:
    tables = (anvil_flags.HARMLESS, anvil_flags.WARNED, anvil_flags.REFUSED)
    classified = [name for table in tables for notation in table for name in notation.rstrip("=?").split()]
    # --json and --version only print.
    unused = {name for option in command.params if not option.expose_value for name in option.opts} - {"--json", "-V", "--version"}
    assert sorted(classified) == sorted(unused)
    # To add a flag here, show on the real anvil that it changes no result.
    assert {notation.rstrip("=?").split()[-1] for notation in anvil_flags.HARMLESS} == {
        *("--gas-price", "--tracing", "--enable-trace-printing", "--no-console-log", "--jobs", "--cache-path", "--color", "--md"),
        *("--verbosity", "--compute-units-per-second", "--no-rpc-rate-limit"),
    }


@pytest.mark.parametrize(
    "arguments",
    [*(f"{notation.rstrip('=?')}{' 5' if notation[-1] == '=' else ''}" for notation in anvil_flags.WARNED), "--code-size-limit 1000000"],
)
def test_flag_that_is_not_honoured_gives_a_warning(arguments: str, capsys: pytest.CaptureFixture[str]) -> None:
    warning = anvil_flags.deferred_warnings(anvil.make_context("anvil", arguments.split())).getvalue()
    assert re.fullmatch(f"warning: .*{arguments.split()[0]} is .*\n", warning)
    assert capsys.readouterr() == ("", "")
    dev_command.make_context("dev", arguments.split())
    assert capsys.readouterr() == ("", warning)


@pytest.mark.parametrize("arguments", ["--slots-in-an-epoch many", "--fork-chain-id mainnet", "--timeout 30s", "--timeout 0"])
def test_invalid_number_is_rejected(arguments: str) -> None:
    for command in (anvil, dev_command):
        with pytest.raises(click.BadParameter, match="write a whole number of at least"):
            command.make_context(command.name, arguments.split())


def test_fork_chain_id_and_a_gas_price_without_a_tip_are_as_in_anvil() -> None:
    with running_anvil("--chain-id", "5", program=real_anvil()) as origin:
        flags = f"-f {origin} --fork-block-number 0 --fork-chain-id 77 --no-storage-caching --disable-min-priority-fee --base-fee 900"
        for program in (real_anvil(), ANVIL):
            with running_anvil(*flags.split(), program=program) as url:
                call(url, "anvil_setNextBlockBaseFeePerGas", "0x384")
                assert (call(url, "eth_chainId"), call(url, "eth_gasPrice")) == (hex(77), "0x384")


@pytest.mark.real_start
def test_shardnet_anvil_has_anvils_defaults_and_ignores_harmless_flags() -> None:
    harmless = "--steps-tracing --prune-history -vvv --gas-price 0 --order fees --code-size-limit 24576 --hardfork Latest --json -j 2"
    with running_anvil("-a", "11", *harmless.split()) as url:
        assert (call(url, "eth_chainId"), len(call(url, "shard_getNetwork")["shards"])) == (hex(31337), 1)
        assert int(call(url, "eth_getBalance", FAUCET_ACCOUNT.address, "latest"), 16) == 10_000 * COIN
        call(url, "eth_sendTransaction", {"from": SENDER, "to": WHALE})  # Its output must not reach stderr.
        assert latest(url, "gasLimit") == [30_000_000]
        call(url, "evm_setBlockGasLimit", hex(60_000_000))
        assert call(url, "anvil_mine") is None
        assert latest(url, "gasLimit") == [60_000_000]


@pytest.mark.parametrize("timestamp", [0, 4_000_000_000])
def test_anvil_flags_configure_the_chain_and_persist_after_a_reset(timestamp: int) -> None:
    flags = "--chain-id 5 --balance 7 -a 2 --hardfork prague --gas-limit 1000000 --base-fee 3000 --no-mining --auto-impersonate"
    with running_anvil(*flags.split(), "-m", MNEMONIC, "--timestamp", str(timestamp)) as url:
        assert (call(url, "eth_chainId"), call(url, "anvil_getAutomine")) == ("0x5", False)
        assert call(url, "eth_accounts")[::2] == [FIRST_OF_MNEMONIC.lower()]
        for _ in range(2):
            first = call(url, "eth_getBlockByNumber", "0x0", False)
            assert (int(first["gasLimit"], 16), int(first["baseFeePerGas"], 16)) == (1_000_000, 3000)
            assert int(call(url, "eth_getBalance", FIRST_OF_MNEMONIC, "latest"), 16) == 7 * COIN
            call(url, "anvil_setBalance", WHALE, hex(COIN))
            sent = call(url, "eth_sendTransaction", {"from": WHALE, "to": SENDER})
            assert call(url, "eth_getTransactionReceipt", sent) is None
            call(url, "evm_mine")
            assert call(url, "eth_getTransactionReceipt", sent)["status"] == "0x1"
            assert timestamp < latest(url, "timestamp")[0] < timestamp + HOUR
            assert call(url, "anvil_nodeInfo")["hardFork"].lower() == "prague"
            call(url, "anvil_reset")
            call(url, "evm_mine")


@pytest.mark.parametrize(
    ("flags", "allowed"),
    [
        ("", ["http://localhost:5173"]),
        ("--no-cors", []),
        ("--allow-origin http://a.example --allow-origin http://b.example", ["http://a.example", "http://b.example"]),
    ],
)
def test_other_web_pages_are_rejected(flags: str, allowed: list[str]) -> None:
    with running_anvil(*flags.split()) as url:
        assert allowed_origins(url) == allowed
        for origin in (None, url, *allowed):
            with connect(url.replace("http", "ws"), origin=origin, proxy=None, open_timeout=HANG_TIMEOUT_SECONDS):
                pass
        with pytest.raises(InvalidStatus, match="403"):
            connect(url.replace("http", "ws"), origin="http://c.example", proxy=None, open_timeout=HANG_TIMEOUT_SECONDS).close()


def test_base_fee_of_zero_lets_an_empty_account_send_even_after_a_full_block() -> None:
    with running("--base-fee", "0", "--gas-limit", "1000000", "--auto-impersonate") as dev:
        dev("anvil_setCode", CONTRACT, "0x" + ENDLESS.hex())
        for to in (SENDER, CONTRACT, SENDER):
            sent = dev("eth_sendTransaction", {"from": WHALE, "to": to, "gas": hex(900_000), "gasPrice": "0x0"})
            assert dev("eth_getTransactionReceipt", sent)["effectiveGasPrice"] == "0x0"
        dev.send_across(5)
        assert dev.balance(RECEIVER, 1) == 5


def test_state_file_round_trips_accounts_between_anvil_and_shardnet_anvil(tmp_path: Path) -> None:
    for number, program in enumerate((real_anvil(), ANVIL, real_anvil(), ANVIL)):
        with running_anvil("--state", str(tmp_path), program=program) as url:
            assert int(call(url, "eth_getStorageAt", CONTRACT, "0x1", "latest"), 16) == number
            assert call(url, "eth_getCode", CONTRACT, "latest") == ("0x6000" if number else "0x")
            assert int(call(url, "eth_getTransactionCount", SENDER, "latest"), 16) == number
            call(url, "anvil_setCode", CONTRACT, "0x6000")
            call(url, "anvil_setStorageAt", CONTRACT, "0x1", f"0x{number + 1:064x}")
            sent = call(url, "eth_sendTransaction", {"from": SENDER, "to": WHALE, "value": "0x1"})
            poll(partial(call, url, "eth_getTransactionReceipt", sent), time.monotonic() + HANG_TIMEOUT_SECONDS, TimeoutError)
    assert json.loads((tmp_path / "state.json").read_text())["accounts"][WHALE]["balance"] == "0x4"
    assert json.loads((tmp_path / "state.json.bak").read_text())["blocks"]


@pytest.mark.parametrize("text", ["my notes", json.dumps({"accounts": {WHALE: {"nonce": 0, "balance": hex(2**200)}}})])
def test_unloadable_state_file_is_refused_and_left_unchanged(text: str, tmp_path: Path) -> None:
    (path := tmp_path / "dump").write_text(text)
    ended = subprocess.run([ANVIL, "-p", "0", "--state", path], capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
    assert (ended.returncode, ended.stderr.count("\n"), path.read_text()) == (2, 1, text)
