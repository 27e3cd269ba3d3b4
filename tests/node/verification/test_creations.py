"""The cost of `getcontractcreation`. test_api.py checks its results."""

import json
from unittest.mock import Mock

import pytest

from node.rpc.limits import BYTES_PER_CALL
from node.verification.chain import Chain
from node.verification.creations import describe_creation
from node.verification.deployments import Deployments

SENDER = "0x" + "11" * 20
CONTRACT = "0x" + "22" * 20
FACTORY = "0x" + "33" * 20
INIT_CODE = "0x" + "00" * 40_000


@pytest.mark.parametrize(("factory", "traces"), [(None, 0), (FACTORY, 1)])
async def test_creation_is_searched_once_and_its_init_code_counts_towards_the_rate_limit(factory, traces):
    frame = {"action": {"init": INIT_CODE}, "blockNumber": 1, "blockHash": "0x02", "result": {"address": CONTRACT, "code": "0x00"}}
    results = {
        "ots_getContractCreator": {"hash": "0x01", "creator": factory or SENDER},
        "eth_getTransactionByHash": {"blockHash": "0x02", "from": SENDER, "to": factory, "input": INIT_CODE},
        "eth_getBlockByHash": {"number": "0x1", "timestamp": "0x1"},
        "eth_getCode": "0x00",
        "trace_transaction": [frame],
    }
    methods = []

    async def dispatch(request, charge):
        methods.append(json.loads(request)["method"])
        return json.dumps({"result": results[methods[-1]]}).encode()

    charges = []
    creation = await describe_creation(Chain(Mock(dispatch=dispatch), charges.append), Deployments(Mock()), CONTRACT)
    assert creation["creationBytecode"] == INIT_CODE
    assert (methods.count("ots_getContractCreator"), methods.count("trace_transaction")) == (1, traces)
    assert sum(charges) == len(INIT_CODE) // BYTES_PER_CALL > 0
