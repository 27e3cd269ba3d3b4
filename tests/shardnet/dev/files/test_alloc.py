"""`dev --alloc`, and the commands of docs/guide/usual-addresses.md."""

import json
import re
import subprocess
import sys
from contextlib import closing

import pytest
from eth_account import Account

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.hashing import keccak256
from shardnet.client.rpc import CallRefused, Client
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shard.executor.test_presigned import CREATED, RAW
from tests.shardnet.cli.operate.test_alloc import alloc as alloc
from tests.shardnet.cli.test_commands import run
from tests.shardnet.cluster.accounts.test_alloc_file import ACCOUNT, ADDRESS, CODE, FIELDS, LAST
from tests.shardnet.dev.real_anvil import running_real_anvil
from tests.shardnet.dev.support import COMMAND, SENDER, UNHURRIED_COMMAND, running
from tests.shardnet.kit.test_message_pages import blocks, shell
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]
PAGE = (ROOT / "docs/guide/usual-addresses.md").read_text()
LISTING_RAW = f"""
import runpy, sys
from primitives.rules import NEWEST, VERSIONS
VERSIONS[NEWEST] = VERSIONS[NEWEST]._replace(presigned=frozenset([{keccak256(RAW)!r}]))
runpy.run_path(sys.argv.pop(1), run_name="__main__")
"""
"""Runs a script under rules that list `RAW` as a presigned deployment."""
CREATION = "0x60088061000e6000396000f3fefe" + CODE[2:]
"""A constructor of 14 bytes, as Safe's factory has, and the code that it returns."""


def words(dev, slot, address=ADDRESS):
    return [int(dev("eth_call", {"to": address, "data": f"{slot:#066x}"}, "latest", shard=shard), 16) for shard in (0, 1)]


def signed_creation(**fields):
    transaction = {"nonce": 0, "gas": 100_000, "gasPrice": 10**11, "data": CREATION, **fields}
    return Account.sign_transaction(transaction, TEST_ACCOUNTS[0].key).raw_transaction.to_0x_hex()


def test_capped_balances_count_in_the_supply(alloc):
    options = alloc({ADDRESS: {"balance": 2**249}})
    refused = subprocess.run([*COMMAND, "dev", "--port", "0", *options], capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS)
    assert (refused.returncode, "set --cap-balances to 10000000000 " in refused.stderr) == (2, True)
    with running(*options, "--cap-balances", "10000000000") as dev:
        assert dev.balance(ACCOUNT.address, 1) == 10**28
        dev.send_across()
        assert run("audit", "--rpc", dev.url) == 0


@pytest.mark.parametrize("option", ["--alloc", "--load-state"])
def test_contracts_from_a_later_block_get_a_warning(tmp_path, option):
    (tmp_path / "dump").write_text(
        json.dumps({"best_block_number": 200, "accounts": {ADDRESS: {"nonce": 1, "balance": "0x0", "code": CODE}}})
    )
    command = [*COMMAND, "dev", "--port", "0", option, tmp_path / "dump"]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            assert any(line.startswith("ready at") for line in process.stdout)
        finally:
            process.terminate()
        assert f"{option} are from block 200," in process.communicate()[1]


def test_accounts_are_on_every_shard_and_outlast_resets_and_restarts(tmp_path, alloc):
    state = ("--state", str(tmp_path / "state"))
    with running(*state, "--balance", "77", *alloc({ADDRESS: FIELDS})) as dev:
        assert words(dev, LAST) == [LAST - 1] * 2
        assert dev.balance(ACCOUNT.address, 1) == ACCOUNT.balance
        dev.send_across()
        assert run("audit", "--rpc", dev.url) == 0
        dev("anvil_setStorageAt", ADDRESS, "0x10", f"{7:#066x}")
    with running(*state, *alloc({ADDRESS: FIELDS})) as dev:
        assert words(dev, 16) == [7, 42]
    with running(*state) as dev:
        dev("anvil_reset")
        assert words(dev, 16) == [42, 42]
        dump = dev("anvil_dumpState")
    with running(*alloc(dump)) as dev:
        assert words(dev, 16) == [42, 42]
    for options, listed in ((state, {}), ((), {ADDRESS: {"balance": 2**94}})):
        command = [*COMMAND, "dev", "--port", "0", *options, *alloc(listed)]
        refused = subprocess.run(command, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
        assert (refused.returncode, "--alloc" in refused.stderr) == (2, True)


def test_dump_of_real_anvil_loads_and_the_file_overrides_a_fork(alloc):
    with running_real_anvil() as url, closing(Client(url, timeout=HANG_TIMEOUT_SECONDS)) as client:

        def anvil(method, *arguments):
            return client.batch([(method, arguments)], "")[0]

        contract = anvil("eth_sendRawTransactionSync", signed_creation())["contractAddress"]
        anvil("anvil_setStorageAt", contract, "0x5", f"{9:#066x}")
        with running(*alloc(anvil("anvil_dumpState"))) as dev:
            assert words(dev, 5, contract) == [9, 9]
            assert dev("eth_getTransactionCount", SENDER, "latest", shard=1) == "0x1"
        with running("--fork-url", url, *alloc({contract: FIELDS, SENDER: {"nonce": 4}})) as dev:
            assert (words(dev, 5, contract), words(dev, 16, contract)) == ([0, 0], [42, 42])
            assert dev("eth_getTransactionCount", SENDER, "latest") == "0x4"


def test_commands_of_the_guide(tmp_path, alloc):
    """A transaction of ours stands in for Multicall3's, and a contract of ours for Safe's."""
    require_installed("forge", PACKAGES / ".bin/cast", PACKAGES / "viem")
    presigned, factory = blocks(PAGE, "sh")
    presigned = re.sub(r"0x\w{40}", Account.recover_transaction(RAW), presigned)
    package = tmp_path / "node_modules/@safe-global/safe-singleton-factory/artifacts/1"
    package.mkdir(parents=True)
    (tmp_path / "node_modules/viem").symlink_to(PACKAGES / "viem")
    (package / "deployment.json").write_text(json.dumps({"address": ADDRESS, "transaction": signed_creation(chainId=1)}))
    shell(tmp_path, "", "\n".join(factory.splitlines()[1:-1]))
    example = json.loads(blocks(PAGE, "json")[0])
    command = (sys.executable, "-c", LISTING_RAW, *UNHURRIED_COMMAND[2:])
    with running("--port", "0", *alloc(json.loads((tmp_path / "alloc.json").read_text()) | example), command=command) as dev:
        assert dev("eth_getCode", ADDRESS, "latest", shard=1) == CODE
        assert words(dev, 16, *example) == [42, 42]
        (tmp_path / "multicall3.txt").write_text(f"0x{RAW.hex()}\n")
        shell(tmp_path, dev.url, presigned.replace("http://127.0.0.1:8545", dev.url))
        assert all(dev("eth_getCode", "0x" + CREATED.hex(), "latest", shard=shard) != "0x" for shard in (0, 1))
        with pytest.raises(CallRefused, match=r"only replay-protected .* sign it for chain id 735700, or, .* with --alloc"):
            dev("eth_sendRawTransaction", signed_creation())
