"""anvil_rollback and anvil_reorg across the chains of `dev`."""

import random
import re

import pytest

from shardnet.client.rpc import CallRefused
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import RECEIVER, SENDER, Dev

pytestmark = pytest.mark.long

TO = "0x" + RECEIVER.hex()


def block_hash(dev: Dev, number: int, shard: int = 0) -> str:
    return dev("eth_getBlockByNumber", hex(number), False, shard=shard)["hash"]


def test_rollback_keeps_earlier_balance_edits_and_unrelated_blocks_on_other_shards(dev: Dev) -> None:
    dev("anvil_setBalance", TO, "0x5")
    undone = dev.send()
    dev.send(shard=1)
    dev("anvil_setBalance", TO, "0x9")
    assert dev("anvil_rollback") is None
    assert (dev.heights(), dev.balance(RECEIVER), dev("eth_getTransactionReceipt", undone)) == ([1, 2], 5, None)
    dev("anvil_rollback", 1, shard=1)
    dev.send_across(3)
    assert (dev.heights(), dev.balance(RECEIVER, 1)) == ([2, 2], 3)


def test_network_status_counts_reverts_rollbacks_and_resets(dev: Dev) -> None:
    before = int(dev("shard_getNetwork")["reverts"], 16)
    snapshot = dev("evm_snapshot")
    for count, call in enumerate([("evm_revert", snapshot), ("anvil_rollback", 1), ("anvil_reset",)], start=1):
        dev.send()
        dev(*call)
        assert int(dev("shard_getNetwork")["reverts"], 16) == before + count


def test_rollback_of_a_source_shard_undoes_the_delivery_and_later_blocks(dev: Dev) -> None:
    dev.send_across(1)
    dev.send_across(2)
    dev.send(value=4, shard=1)
    dev("anvil_rollback", 1)
    assert (dev.heights(), dev.balance(RECEIVER, 1)) == ([2, 2], 1)
    assert dev("eth_getBlockByNumber", "finalized", False)["number"] == "0x2"


def test_message_is_delivered_again_after_a_rollback_of_its_destination(dev: Dev) -> None:
    dev.send_across(7)
    old = block_hash(dev, 2, 1)
    dev("anvil_rollback", 1, shard=1)
    assert (dev.heights(), dev.balance(RECEIVER, 1)) == ([2, 2], 7)
    assert block_hash(dev, 2, 1) != old


def test_rollback_beyond_the_maximum_depth_is_refused_and_changes_nothing(dev: Dev) -> None:
    with pytest.raises(CallRefused, match="depth 1 exceeds the 0 blocks"):
        dev("anvil_rollback", 1)
    dev("anvil_mine", 300)
    with pytest.raises(CallRefused, match=r"depth 299 exceeds the 25\d blocks .* because the undo log ends there"):
        dev("anvil_rollback", 299)
    dev("anvil_rollback", 250)
    dev.send()
    assert dev.heights() == [52, 1]


def test_snapshots_and_pooled_transactions_outlast_a_rollback(dev: Dev) -> None:
    dev.send_across(1)
    snapshot, old = dev("evm_snapshot"), block_hash(dev, 2)
    dev("evm_setAutomine", False)
    pooled = dev("eth_sendUnsignedTransaction", {"from": SENDER, "to": TO}, shard=1)
    dev("anvil_rollback", 1)
    assert (dev.heights(), dev("anvil_getAutomine")) == ([1, 1], False)
    assert dev("eth_getBlockByNumber", "pending", False, shard=1)["transactions"] == [pooled]
    assert dev("evm_revert", snapshot)
    assert (block_hash(dev, 2), dev.balance(RECEIVER, 1)) == (old, 1)


def test_reorg_replaces_blocks_with_the_given_transactions(dev: Dev) -> None:
    signed = dev.signed(value=10)
    dev.send_across(1)
    dev("anvil_mine", 2)
    old, blocks = block_hash(dev, 4), dev("eth_newBlockFilter")
    unsigned = {"from": SENDER, "to": TO, "value": "0x64"}
    assert dev("anvil_reorg", 3, [[unsigned, 2], [signed, 0], [unsigned, 2]]) is None
    assert [dev("eth_getBlockTransactionCountByNumber", hex(number)) for number in (2, 3, 4)] == ["0x1", "0x0", "0x2"]
    assert (dev.heights(), dev.balance(RECEIVER), dev.balance(RECEIVER, 1), dev("anvil_getAutomine")) == ([4, 1], 210, 0, True)
    assert old != block_hash(dev, 4) == dev("eth_getFilterChanges", blocks)[-1]


@pytest.mark.parametrize("pairs", [[["0x12", 1]], [[{"from": TO, "to": TO, "value": hex(10**20)}, 0]], [[{"from": SENDER}, 2]], [[]], None])
def test_reorg_with_a_bad_transaction_changes_nothing(dev: Dev, pairs: object) -> None:
    dev.send_across(1)
    dev.send()
    waiting, old = dev.send(ahead=1), block_hash(dev, 3)
    with pytest.raises(CallRefused):
        dev("anvil_reorg", 2, pairs)
    assert (block_hash(dev, 3), dev.balance(RECEIVER, 1), dev("anvil_getAutomine")) == (old, 1, True)
    assert dev("eth_getTransactionByHash", waiting) is not None


@pytest.mark.parametrize("seed", [0, pytest.param(1, marks=pytest.mark.release)])
def test_random_rollbacks_neither_lose_nor_duplicate_cross_shard_transfers(dev: Dev, seed: int) -> None:
    draw, sent, snapshots = random.Random(seed), dict[str, int](), list[str]()
    for turn in range(70):
        shard = draw.randrange(2)
        match draw.choice(["message", "message", "send", "mine", "finality", "epoch", "snapshot", "revert", "rollback", "reorg"]):
            case "message":
                sent[dev.send_across(turn + 1)] = turn + 1
            case "send":
                dev.send(value=0, shard=shard)
            case "mine":
                dev("anvil_mine", 3, shard=shard)
            case "finality":
                assert int(dev("eth_getBlockByNumber", "finalized", False, shard=shard)["number"], 16) == dev.heights()[shard]
            case "epoch" if draw.random() < 0.3:
                dev("dev_jumpEpoch")
                dev("dev_settle")
            case "snapshot":
                snapshots.append(dev("evm_snapshot"))
            case "revert" if snapshots:
                assert dev("evm_revert", snapshots.pop())
            case "rollback" | "reorg" as kind if (height := dev.heights()[shard]) > 1:
                depth = draw.randint(1, min(4, height - 1))
                kept, undone = block_hash(dev, height - depth, shard), block_hash(dev, height - depth + 1, shard)
                dev(f"anvil_{kind}", depth, *[[]] * (kind == "reorg"), shard=shard)
                assert (block_hash(dev, height - depth, shard), dev("eth_getBlockByHash", undone, False, shard=shard)) == (kept, None)
                assert kind == "rollback" or dev.heights()[shard] >= height
        dev("dev_settle")
        assert dev.balance(RECEIVER, 1) == sum(value for name, value in sent.items() if dev("eth_getTransactionReceipt", name))
    assert run("audit", "--rpc", dev.url) == 0


def test_refused_rollback_names_a_depth_that_works(dev: Dev) -> None:
    dev("anvil_mine", hex(300))
    depths = set()
    for _ in range(3):
        with pytest.raises(CallRefused) as refused:
            dev("anvil_rollback", 1000)
        depths.add(int(re.search(r"exceeds the (\d+) blocks", str(refused.value))[1]))
    (depth,) = depths
    dev("anvil_rollback", depth)
    assert dev("eth_blockNumber") == hex(301 - depth)
