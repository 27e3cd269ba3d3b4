"""Receivers that accept a payout while its gas is estimated, and reject it in the block."""

from contextlib import closing

import pytest

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from shard.contracts.artefacts import artefact, created_address
from shardnet.apps.zk.contract import ACCOUNT_FEE_WEI, FEE_WEI, NAME, ZkContract, creation_code
from shardnet.apps.zk.operator import post_batch
from shardnet.apps.zk.replica import Replica
from shardnet.client.rpc import Client
from tests.shardnet.apps.zk.lab import VERIFYING_KEY, forge_proof
from tests.waiting import HANG_TIMEOUT_SECONDS

OPERATOR = TEST_ACCOUNTS[1]
RECEIVERS = ["0x" + f"{each:x}" * 40 for each in range(10, 14)]
ACCEPTS_ONLY_FREE_GAS = "0x3a600557005bfe"
"""Code that fails unless the gas price is 0, as it is in an estimate."""


@pytest.mark.long
def test_zk_batch_is_posted_even_if_payout_receivers_cause_a_gas_underestimate(dev):
    with closing(Client(dev.url, timeout=HANG_TIMEOUT_SECONDS)) as client:
        creation = creation_code(OPERATOR.address, len(RECEIVERS), 3600, VERIFYING_KEY)
        contract = ZkContract(client, 0, created_address(bytes(32), creation))
        list(contract.create(OPERATOR.key, bytes(32), creation))
        for method, arguments, value in (("deposit", (7,), COIN + ACCOUNT_FEE_WEI + FEE_WEI), ("force", (), FEE_WEI)):
            for receiver in RECEIVERS:
                dev("anvil_setCode", receiver, ACCEPTS_ONLY_FREE_GAS)
                dev("anvil_setBalance", receiver, hex(10 * COIN))
                dev("anvil_impersonateAccount", receiver)
                data = "0x" + artefact(NAME).call(method, arguments).hex()
                dev("eth_sendTransaction", {"from": receiver, "to": contract.address, "value": hex(value), "data": data})
            replica = Replica(contract)
            requests = contract.requests(replica.state.taken, replica.state.queued)
            batch = replica.ledger.batch([replica.ledger.requested(each.word, each.key) for each in requests], len(RECEIVERS))
            post_batch(contract, OPERATOR.key, batch, forge_proof(batch.inputs()))
        assert [contract.owed(each) for each in RECEIVERS] == [COIN] * len(RECEIVERS)
