"""A rollup on a real network: a wallet library uses it, a false output is challenged, and a withdrawal is paid."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest
from eth_account import Account
from web3 import Web3

from primitives.dev_accounts import TEST_ACCOUNTS
from tests.e2e.app_guides import commands_of, replaced
from tests.e2e.harness import lines_of, make_options, running, wait_for

COIN = 10**18
SEQUENCER, VERIFIER, ALICE, BOB = "1", "2", "3", "9"
LIE = 2
WINDOW_SECONDS = 600
"""The test moves the shard's clock past the challenge window instead of waiting."""


class Commands:
    """`shardnet rollup` on one network."""

    def __init__(self, cluster):
        self._cluster = cluster

    def run(self, *words):
        done = self._cluster.command("rollup", *words, "--json")
        assert done.returncode == 0, done.stdout + done.stderr
        return lines_of(done)

    @contextmanager
    def running(self, *words):
        """Run a command in the background and yield its JSON lines."""
        with self._cluster.background("rollup", *words, "--json") as command:
            yield command.events()


def transfer(chain, index, to, value):
    """Send a transfer as a wallet would, and return its receipt."""
    sender = Account.from_key(TEST_ACCOUNTS[int(index)].key)
    transaction = {
        "chainId": chain.eth.chain_id,
        "nonce": chain.eth.get_transaction_count(sender.address),
        "to": to,
        "value": value,
        "gas": chain.eth.estimate_gas({"from": sender.address, "to": to, "value": value}),
        "maxFeePerGas": 10**10,
        "maxPriorityFeePerGas": 0,
    }
    sent = chain.eth.send_raw_transaction(sender.sign_transaction(transaction).raw_transaction)
    return chain.eth.wait_for_transaction_receipt(sent)


@pytest.mark.release
@pytest.mark.timeout(900)
def test_rollup_recovers_from_a_false_output_root_and_pays_a_withdrawal(tmp_path):
    with running(tmp_path / "network", make_options(nodes=1, block_time_ms=300, idle_block_time_ms=300)) as cluster:
        rollup, shard = Commands(cluster), cluster.client(0, 0)
        bob = TEST_ACCOUNTS[int(BOB)].address
        before = int(shard.call("eth_getBalance", bob, "latest"), 16)
        start = ("start", "--from", SEQUENCER, "--port", "0", "--window", str(WINDOW_SECONDS), "--window-blocks", "5", "--lie-at", str(LIE))
        with rollup.running(*start) as told:
            place = next(line for line in told if "url" in line)
            contract = place["contract"]
            with rollup.running("watch", contract, "--from", VERIFIER) as found:
                rollup.run("deposit", contract, "--from", ALICE, "--amount", "5")
                cluster.audit()
                chain = Web3(Web3.HTTPProvider(place["url"]))
                assert chain.eth.chain_id == place["chainId"]
                receipt = transfer(chain, ALICE, bob, COIN)
                assert (receipt["status"], receipt["blockNumber"]) == (1, LIE)
                fallen = next(line["event"] for line in found if "has fallen" in line["event"])
                assert TEST_ACCOUNTS[int(SEQUENCER)].address.lower() in fallen
                assert int(shard.call("eth_getBalance", "0x" + "00" * 20, "latest"), 16) == 5 * COIN  # the burned half of the bond
                cluster.audit()

                # the block is posted again, now with its true output
                wait_for("safe block", lambda: chain.eth.get_block("safe")["number"] >= LIE)
                withdraw = ("withdraw", contract, "--from", ALICE, "--to", BOB, "--amount", "2")
                with ThreadPoolExecutor(1) as thread:
                    withdrawal = thread.submit(rollup.run, *withdraw)
                    wait_for("posted withdrawal", lambda: withdrawal.done() or chain.eth.get_balance(receipt["from"], "safe") < 2 * COIN)
                    assert int(shard.call("eth_getBalance", bob, "latest"), 16) == before, "nothing is paid within the window"
                    shard.call("evm_increaseTime", WINDOW_SECONDS + 60)
                    withdrawal.result()
                assert int(shard.call("eth_getBalance", bob, "latest"), 16) == before + 2 * COIN
                assert chain.eth.get_balance(bob) == COIN
        cluster.audit()


@pytest.mark.timeout(300)
def test_first_examples_of_the_guide_start_a_rollup_and_deposit(tmp_path):
    """The guide's withdrawal takes five minutes, so the test above covers it with a moved clock."""
    network, start, watch, deposit = commands_of("rollup.md")[:4]
    assert network == ["start"]
    with running(tmp_path / "network", make_options(nodes=1, block_time_ms=300, idle_block_time_ms=300)) as cluster:
        rollup = Commands(cluster)
        with rollup.running(*start[1:], "--port", "0") as told:
            place = next(line for line in told if "url" in line)
            with rollup.running(*replaced(watch[1:], "0x…rollup…", place["contract"])):
                rollup.run(*replaced(deposit[1:], "0x…rollup…", place["contract"]))
                chain = Web3(Web3.HTTPProvider(place["url"]))
                assert chain.eth.get_balance(Web3.to_checksum_address(TEST_ACCOUNTS[3].address)) == 5 * COIN
