"""The cost of `getcontractcreation`. test_api.py checks its results."""

from unittest.mock import AsyncMock, Mock

from node.verification.creations import describe_creation

SENDER = "0x" + "11" * 20


async def test_init_code_counts_towards_the_rate_limit():
    init_code = "0x" + "00" * 40_000
    responses = [
        {"hash": "0x01", "creator": SENDER},
        {"blockHash": "0x02", "from": SENDER, "input": init_code},
        {"number": "0x1", "timestamp": "0x1"},
    ]
    chain = Mock(call=AsyncMock(side_effect=responses))
    await describe_creation(chain, Mock(), "0x" + "22" * 20)
    chain.charge_bytes.assert_called_once_with(len(init_code))
