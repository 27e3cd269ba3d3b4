"""Tools choose gas limits by the chain's hard fork, also if it changes while their transactions wait."""

import subprocess

import pytest

from primitives.dev_accounts import GRANT_WEI, TEST_ACCOUNTS
from primitives.prices import AMSTERDAM_PRICES, OSAKA_PRICES
from primitives.rules import NEWEST
from primitives.upgrades import version_of
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.apps.zk.contract import ZkContract
from shardnet.client.abis import Abis, Contract
from shardnet.client.deployment import Deployment, deploy_everywhere
from shardnet.client.gas import rules_of
from shardnet.client.rpc import CallRefused, ShardClient
from shardnet.client.sender import NotCompleted
from shardnet.client.submitter import StillPending, Submitter
from tests.shardnet.dev.output.support import running_dev
from tests.shardnet.dev.support import RECEIVER, SENDER, running
from tests.waiting import HANG_TIMEOUT_SECONDS

KEY = TEST_ACCOUNTS[2].key
WRITER, WRITES_A_SLOT = "0x" + "cd" * 20, "0x60015f55"
AMSTERDAM_VERSION = hex(version_of(NEWEST, "amsterdam"))
LARGE_CREATION = "614e205ff3"
"""Init code that returns 20,000 bytes."""
ADVICE = "code costs 1,530 gas per byte under Amsterdam, and a block has only 30,000,000 gas, so start the chain with a higher --gas-limit"


@pytest.fixture(scope="module")
def shared():
    with running() as found:
        yield found


@pytest.fixture
def dev(shared):
    snapshot = shared("evm_snapshot")
    shared("anvil_setCode", WRITER, WRITES_A_SLOT)
    yield shared
    shared("evm_revert", snapshot)
    shared("evm_setAutomine", True)


def upgrade(dev):
    dev("operator_acceptUpgrade", "", AMSTERDAM_VERSION)


@pytest.mark.parametrize("field", ["slotNumber", "evmSlotNumber"])
def test_limit_rises_only_under_amsterdam_and_fits_a_block(field):
    before, after = rules_of({"gasLimit": hex(10**7)}), rules_of({"gasLimit": hex(10**7), field: "0x0"})
    assert (before.prices, after.prices) == (OSAKA_PRICES, AMSTERDAM_PRICES)
    assert [before.limit(gas, slots) for gas, slots in ((10**5, None), (10**5, 2), (10**8, None))] == [10**5, 10**5, 10**8]
    assert [after.limit(10**5), after.limit(10**5, 2), after.limit(2 * 10**6)] == [800_000, 295_840, 9 * 10**6]


def test_converted_gas_pays_for_each_kind_of_new_state():
    old, new = OSAKA_PRICES, AMSTERDAM_PRICES
    assert (old.transfer_max, new.transfer_max) == (21_000, 204_600)
    assert new.enough_for(old.store_new) >= new.store_new + new.slot_state
    assert new.enough_for(old.new_account) >= new.new_beneficiary + new.account_state
    assert new.enough_for(old.create) >= new.create + new.account_state
    assert new.enough_for(old.code_byte) >= new.code_word + new.code_byte_state


def test_faucet_pays_a_new_account_and_a_contract_after_an_upgrade(dev):
    upgrade(dev)
    for address in (RECEIVER, bytes.fromhex(WRITER[2:])):
        dev("dev_faucet", "0x" + address.hex())
        assert dev.balance(address) == GRANT_WEI


@pytest.mark.parametrize("gas", [None, 50_000], ids=["estimated", "fixed"])
def test_transaction_that_ran_out_of_gas_after_an_upgrade_is_sent_again(dev, gas):
    submitter = Submitter(ShardClient(dev.client, 0), KEY, None)
    dev("evm_setAutomine", False)
    pending = submitter.start(WRITER, b"", gas=gas, job="write", action="the write")
    first = pending.hashes[0]
    upgrade(dev)
    dev("evm_mine")
    dev("evm_setAutomine", True)
    assert dev("eth_getTransactionReceipt", first)["status"] == "0x0"
    assert submitter.wait(pending, HANG_TIMEOUT_SECONDS, "the write")["status"] == "0x1"
    assert int(dev("eth_getStorageAt", WRITER, "0x0", "latest"), 16) == 1


def test_transaction_that_waits_during_an_upgrade_gets_more_gas_after_a_restart(dev, tmp_path):
    def start():
        submitter = Submitter(ShardClient(dev.client, 0), KEY, tmp_path / "journal")
        return submitter, submitter.start(WRITER, b"", job="write", action="the write")

    dev("evm_setAutomine", False)
    _, pending = start()
    dev("anvil_setNextBlockBaseFeePerGas", hex(100 * 10**9))
    upgrade(dev)
    assert dev("eth_getTransactionReceipt", pending.hashes[0]) is None
    submitter, pending = start()
    with pytest.raises(StillPending):
        submitter.wait(pending, 0, "the write")  # expires: nothing is mined
    dev("evm_mine")
    receipt = submitter.wait(pending, HANG_TIMEOUT_SECONDS, "the write")
    assert (receipt["status"], dev("eth_getTransactionCount", receipt["from"], "pending")) == ("0x1", "0x1")


def test_delivery_keeps_its_prices_while_dev_records_calls_for_the_terminal(tmp_path):
    with running_dev(tmp_path, subprocess.DEVNULL) as printing:
        upgrade(printing.shards[0].call)
        printing.shards[1].call("anvil_setCode", WRITER, WRITES_A_SLOT)
        printing.send(0, "0x" + OUTBOX.hex(), OUTBOX_CONTRACT.encode_call("send", 1, WRITER, 0, 50_000, SENDER, b""), 10**18)
        assert int(printing.shards[1].call("eth_getStorageAt", WRITER, "0x0", "latest"), 16) == 1


def test_deployment_that_exceeds_a_block_names_the_price_of_code_and_the_flag(tmp_path):
    with (tmp_path / "stderr").open("w") as errors, running_dev(tmp_path, errors) as printing:
        client = printing.shards[0]
        client.call("evm_setBlockGasLimit", hex(30_000_000))
        upgrade(client.call)
        for gas in ({"gas": hex(100_000)}, {}):
            with pytest.raises(CallRefused) as refused:
                client.call("eth_estimateGas", {"from": SENDER, "data": "0x" + LARGE_CREATION} | gas)
        assert refused.value.message == "out of gas"
        with pytest.raises(NotCompleted, match=ADVICE):
            list(ZkContract(client, 0, WRITER).create(KEY, bytes(32), bytes.fromhex(LARGE_CREATION)))
        deployment = Deployment(Contract("Large", (), LARGE_CREATION), b"", 0, 0, shard=0)
        with pytest.raises(NotCompleted, match=ADVICE):
            list(deploy_everywhere(client, deployment, KEY, Abis(), HANG_TIMEOUT_SECONDS))
    # The estimate with its own gas limit gets no advice.
    assert (tmp_path / "stderr").read_text().count(ADVICE) == 3
