"""A network of four nodes has no developer controls."""

import pytest

from shardnet.client.rpc import CallRefused
from tests.e2e.harness import NodeCluster

SOMEBODY = "0x" + "5b" * 20


@pytest.mark.parametrize(
    "order",
    [
        ("evm_snapshot",),
        ("evm_revert", "0x1"),
        ("dev_mine",),
        ("evm_mine",),
        ("dev_jumpEpoch",),
        ("evm_increaseTime", 1),
        ("evm_setNextBlockTimestamp", 2**32),
        ("anvil_setBalance", SOMEBODY, "0x1"),
        ("hardhat_impersonateAccount", SOMEBODY),
        ("eth_sendTransaction", {"from": SOMEBODY}),
    ],
    ids=lambda order: order[0],
)
def test_developer_controls_are_refused_on_a_multi_node_network(cluster: NodeCluster, order: tuple[str, ...]) -> None:
    with pytest.raises(CallRefused, match="create a network of one node that has them"):
        cluster.client().call(*order)
