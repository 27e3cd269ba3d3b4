"""A message through an adapter waits for room in Outbox."""

import pytest

from shardnet.testing import start_network
from tests.shard.executor.proposer import CODES, PASSES, repeated
from tests.shardnet.adapters.support import PROXY_ADMIN, STANDARDS, send

pytestmark = [pytest.mark.long, pytest.mark.e2e]


def test_send_through_each_adapter_waits_for_the_next_block():
    with start_network(args=["--quiet", "--messages-per-block", "500"], adapters=list(STANDARDS)) as network:
        rpc = network.shards[0].rpc
        rpc("anvil_setCode", "0x" + PASSES.hex(), "0x" + CODES[PASSES].hex())
        hashes = [send(network.adapter(standard), 0, 1, PROXY_ADMIN, b"hello").hash for standard in STANDARDS]
        models = [rpc("eth_getTransactionByHash", each) for each in hashes]
        calls = [{"to": "0x" + PASSES.hex(), "input": "0x" + repeated(500).hex()}]
        calls += [{name: model[name] for name in ("to", "input", "value")} for model in models]
        rpc("evm_setAutomine", False)
        sent = [rpc("eth_sendTransaction", call | {"from": network.accounts[number]}) for number, call in enumerate(calls)]
        for expected in (sent[:1], sent[1:]):
            rpc("evm_mine")
            assert {(each["transactionHash"], each["status"]) for each in rpc("eth_getBlockReceipts", "latest")} == {
                (each, "0x1") for each in expected
            }
