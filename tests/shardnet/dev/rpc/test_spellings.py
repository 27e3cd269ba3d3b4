"""The methods of `dev` honour a field in another spelling, or reject it by its name."""

import pytest

from shardnet.client.rpc import CallRefused
from tests.shardnet.dev.rpc.test_dialects import caller
from tests.shardnet.dev.support import SENDER, Dev, running_anvil


def test_transaction_is_sent_with_its_fields_in_other_spellings(dev: Dev) -> None:
    hash = dev("eth_sendTransaction", {"From": SENDER, "To": SENDER, "gas_price": hex(10**10), "access_list": []})
    assert dev("eth_getTransactionByHash", hash)["type"] == "0x1"


def test_sender_in_another_spelling_is_not_replaced_by_the_default() -> None:
    with running_anvil() as url:
        anvil = caller(url)
        second = anvil("eth_accounts")[1]
        hash = anvil("eth_sendTransaction", {"From": second, "to": second})
        assert anvil("eth_getTransactionByHash", hash)["from"] == second


@pytest.mark.parametrize("method", ["anvil_reset", "hardhat_reset"])
def test_reset_rejects_the_fields_of_a_fork_outside_forking(dev: Dev, method: str) -> None:
    for others in ({}, {"forking": {}}):
        with pytest.raises(CallRefused, match="unknown field blockNumber"):
            dev(method, {"blockNumber": 1} | others)
