"""A log filter reports the logs of the blocks that a development control undoes as removed."""

from tests.shardnet.dev.support import SENDER, Dev, running


def emit(dev: Dev, mark: int) -> None:
    """Mine a deployment that logs `mark` as its topic."""
    dev("eth_sendTransaction", {"from": SENDER, "data": f"0x60{mark:02x}5f5fa1"})


def poll(dev: Dev, id: str) -> list[int]:
    """Return the marks of a filter's changes. Those of removed logs are negative."""
    return [-int(log["topics"][0], 16) if log["removed"] else int(log["topics"][0], 16) for log in dev("eth_getFilterChanges", id)]


def test_filter_follows_reverts_rollbacks_reorgs_and_resets(dev: Dev) -> None:
    id = dev("eth_newFilter", {})
    emit(dev, 1)
    snapshot = dev("evm_snapshot")
    emit(dev, 2)
    emit(dev, 3)
    assert poll(dev, id) == [1, 2, 3]
    emit(dev, 4)
    dev("evm_revert", snapshot)
    emit(dev, 5)
    assert poll(dev, id) == [-2, -3, 5]
    dev("anvil_reorg", 1, [])
    emit(dev, 6)
    assert poll(dev, id) == [-5, 6]
    dev("anvil_rollback", 1)
    assert poll(dev, id) == [-6]
    dev("anvil_reset")
    emit(dev, 7)
    assert poll(dev, id) == [-1, 7]


def test_filter_follows_a_revert_to_a_snapshot_of_another_branch(dev: Dev) -> None:
    id = dev("eth_newFilter", {})
    for mark in (1, 2, 3):
        emit(dev, mark)
    snapshot = dev("evm_snapshot")
    dev("anvil_rollback", 2)
    emit(dev, 4)
    assert poll(dev, id) == [1, 4]
    dev("evm_revert", snapshot)
    assert poll(dev, id) == [-4, 2, 3]


def test_filter_from_a_lagging_tag_reports_each_earlier_log_once_and_removes_it() -> None:
    with running("--slots-in-an-epoch", "1") as dev:
        for mark in (1, 2, 3, 4):
            emit(dev, mark)
        polled, unpolled = (dev("eth_newFilter", {"fromBlock": "finalized"}) for _ in range(2))
        earlier = dev("eth_getFilterChanges", polled)
        dev("anvil_rollback", 2)
        assert dev("eth_getFilterChanges", polled) == [log | {"removed": True} for log in earlier[1:]]
        emit(dev, 5)
        assert poll(dev, unpolled) == [2, 5]
