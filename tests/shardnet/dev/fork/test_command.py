"""Forks on the command line: the cache on disk, state files, several forks and refusals."""

import os
import subprocess
import sys
import time
from contextlib import closing

import pytest
from click import UsageError
from click.testing import CliRunner

from shardnet.cli.develop.dev import dev as command
from shardnet.cli.develop.fork_flags import parse_forks, warn_of_failover
from shardnet.client.rpc import CallRefused, Client
from shardnet.testing import start_network
from tests.shardnet.dev.fork.support import KEY, NO_PAUSES, RICH, STORE, load, message, store, transact, word
from tests.shardnet.dev.support import COMMAND, SENDER, running, running_anvil


@pytest.fixture
def env(tmp_path):
    return os.environ | {"XDG_CACHE_HOME": str(tmp_path)}


@pytest.mark.parametrize(
    "options",
    [
        *("--fork-block-number 1", "-f {0}@1 --fork-block-number 2", "-f {0} -f 0={0}", "-f 2={0} --shards 2", "-f 99999={0}"),
        *("--fork-header Key:{0}", "-f {0} --fork-header Key: {0}", "-f {0} --fork-header ={0}", "-f {0} --fork-header Key:ü{0}"),
        "-f {0} --fork-header Content-Length:1",
    ],
)
def test_conflicting_fork_flags_are_rejected_without_showing_the_api_key(options):
    result = CliRunner().invoke(command, options.format(f"http://127.0.0.1:1/{KEY}").split())
    assert result.exit_code == 2
    assert "--fork-" in result.output
    assert KEY not in result.output


@pytest.mark.parametrize("block", ["latest", "0x10", "21_000_000", "-5", "", "$BLOCK"])
def test_non_decimal_block_number_is_refused_and_not_parsed_as_a_host(block):
    with pytest.raises(UsageError, match="write a decimal number"):
        parse_forks([f"http://127.0.0.1:1@{block}"], None, None)


@pytest.mark.long
def test_pytest_plugin_forks_the_chain_in_its_ini_setting_and_prints_no_api_key(live, env, tmp_path):
    (tmp_path / "pytest.ini").write_text("[pytest]\nshardnet_fork = 1=$LIVE_URL@$BLOCK\n")
    (tmp_path / "test_fork.py").write_text(
        "import os\nfrom shardnet.testing import start_network\n"
        f"def test_forked(shardnet): assert [each.balance('{RICH}') for each in shardnet.shards] == [0, 5 * 10**18]\n"
        "def test_missing_block(): start_network(fork=os.environ['LIVE_URL'] + '@999999', args=['--retries', '0'])\n"
    )

    def run(*options, **variables):
        command = [sys.executable, "-m", "pytest", "--tb=long", "-p", "shardnet.testing.plugin", *options]
        variables = env | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "BLOCK": str(live.number)} | variables
        return subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True, check=False).stdout

    output = run(LIVE_URL=live.url)
    assert ("1 failed, 1 passed" in output, "has no block 999999" in output, KEY in output) == (True, True, False), output
    assert "needs the environment variable LIVE_URL" in run("-k", "test_forked")


@pytest.mark.long
def test_saved_fork_resumes_offline_without_storing_the_api_key(live, env, tmp_path):
    state = ("--state", str(tmp_path / "chains"))
    with running("--fork-url", f"{live.url}@{live.number}", *state, "--dump-state", str(tmp_path / "dump"), env=env) as fork:
        store(fork, 1, 0)
        assert load(fork, 2) == 22
        message(fork, STORE, word(5) + word(55)[2:])
    live.proxy.intercept = lambda request: (503, b"")
    with running("--fork-url", live.url, *state, *NO_PAUSES, env=env) as fork:
        assert (load(fork, 1), load(fork, 2), load(fork, 5), store(fork, 2, 1)["status"]) == (0, 22, 55, "0x1")
        with pytest.raises(CallRefused, match="out of service"):
            load(fork, 9)
    live.proxy.intercept = lambda request: None
    for options, cause in (((), "start with --fork-url 0=URL"), (("-f", f"{live.url}@1"), f"was forked from block {live.number}")):
        done = subprocess.run([*COMMAND, "dev", "--port", "0", *state, *options], capture_output=True, text=True, env=env, check=False)
        assert done.returncode == 2
        assert cause in done.stderr
        assert KEY not in done.stderr
    assert not any(KEY.encode() in path.read_bytes() or KEY in path.name for path in tmp_path.rglob("*") if path.is_file())


@pytest.mark.long
def test_python_api_forks_a_different_chain_on_each_of_two_shards(live):
    live.dev("anvil_setBalance", RICH, "0x7", shard=1)
    live.dev("evm_mine", shard=1)
    with start_network(fork=[live.url, f"2={live.dev.url}/shard/1"]) as network, closing(Client(network.url)) as client:
        balances = [int(client.batch([("eth_getBalance", (RICH, "latest"))], f"/shard/{shard}")[0], 16) for shard in range(3)]
    assert balances == [5 * 10**18, 0, 7]


@pytest.mark.long
def test_reset_with_a_fork_url_forks_a_previously_unforked_network(live, env):
    with running(env=env) as fork:
        transact(fork, SENDER)
        fork("hardhat_reset", {"forking": {"jsonRpcUrl": live.url, "blockNumber": live.number}})
        assert int(fork("eth_getBlockByNumber", "latest", False, shard=1)["timestamp"], 16) < time.time() - 10**6
        message(fork, STORE, word(2) + word(7)[2:])
        assert (load(fork, 1), load(fork, 2)) == (11, 7)


@pytest.mark.long
def test_shardnet_anvil_uses_the_chain_id_of_the_forked_chain_and_the_given_fee_options(live):
    with running_anvil("-f", live.url, "--base-fee", "0", "--gas-limit", "20000000") as url, closing(Client(url)) as client:
        assert (client.call("eth_chainId"), client.call("eth_blockNumber")) == ("0x1", live.dev("eth_blockNumber"))
        sent = client.call("eth_sendTransaction", {"from": SENDER, "to": STORE, "data": word(1), "gasPrice": "0x0"})
        block = client.call("eth_getBlockByHash", client.call("eth_getTransactionReceipt", sent)["blockHash"], False)
        assert (block["baseFeePerGas"], block["gasLimit"]) == ("0x0", hex(20_000_000))


@pytest.mark.parametrize(("texts", "warns"), [(["a:1"], False), (["a:1", "1=b:1"], False), (["a:1", "b:1"], True)])
def test_repeated_url_without_a_shard_causes_a_warning_about_failover(texts, warns, capsys):
    warn_of_failover(texts)
    assert ("fails over" in capsys.readouterr().err) == warns


def test_flags_for_requests_are_parsed():
    values = command.make_context("dev", ["--timeout", "30", "--retries", "0", "--fork-header", "A:  b: c ", "--fork-header=D:e"]).params
    assert (values["fork_timeout_ms"], values["fork_retries"], values["fork_headers"]) == (30, 0, (("A", "b: c"), ("D", "e")))


@pytest.mark.long
def test_shardnet_anvil_forks_by_websocket_and_without_a_scheme_with_anvils_flags(live):
    back = str(live.number - int(live.dev("eth_blockNumber"), 16))
    flags = ("--fork-block-number", back, "--fork-header", f"X-Key: {KEY}", "--timeout", "600000", "--fork-retry-backoff", "7")
    with running_anvil("-f", live.dev.info["shards"][0]["ws"], *flags) as url, closing(Client(url)) as client:
        assert [int(client.call("eth_getStorageAt", STORE, hex(slot), "latest"), 16) for slot in (2, 3)] == [22, 0]
        client.call("anvil_reset", {"forking": {"jsonRpcUrl": live.url.removeprefix("http://"), "blockNumber": live.number - 1}})
        config = client.call("anvil_nodeInfo")["forkConfig"]
    assert config == {"forkUrl": None, "forkBlockNumber": live.number - 1, "forkRetryBackoff": 7}
