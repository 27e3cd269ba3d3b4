"""`dev` gives the same responses with and without its caches, whatever its development controls have done."""

import random
from contextlib import closing

import pytest

from benchmarks.load.signing import sign
from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.settings.retention import KEPT_BLOCKS_MIN
from shardnet.client.rpc import CallRefused, Client
from tests.shardnet.dev.support import KEY, RECEIVER, SENDER, running_anvil
from tests.waiting import HANG_TIMEOUT_SECONDS

CONTRACT = "0x" + "c0" * 20
CODES = ["0x5f545f52426020524860405260605ff3", "0x475f524360205260405ff3", "0x5f545f5260205ffd"]
"""Contracts that return or revert with their storage, their balance and fields of the block."""
GWEI = 10**9


def word(number):
    return f"0x{number:064x}"


class Walk:
    """Random transactions and development controls."""

    def __init__(self, dev, seed):
        self.dev, self.draw, self.snapshots = dev, random.Random(seed), []

    def send(self, count=1):
        for _ in range(count):
            fees = {"maxPriorityFeePerGas": hex(self.draw.randrange(4) * GWEI), "maxFeePerGas": hex(100 * GWEI), "gas": hex(100_000)}
            self.dev("eth_sendTransaction", {"from": SENDER, "to": TEST_ACCOUNTS[1].address, "value": "0x1", **fees})

    def fill_block(self):
        self.dev("evm_setAutomine", False)
        self.send(20)
        self.dev("evm_mine")
        self.dev("evm_setAutomine", True)

    def revert(self):
        if self.snapshots:
            self.dev("evm_revert", self.snapshots.pop())

    def undo(self, method, *more):
        if int(self.dev("eth_blockNumber"), 16) > 1:
            self.dev(method, 1, *more)
            self.snapshots.clear()

    def steps(self):
        dev, draw = self.dev, self.draw
        return [
            self.send,
            self.fill_block,
            self.revert,
            lambda: self.snapshots.append(dev("evm_snapshot")),
            lambda: self.undo("anvil_rollback"),
            lambda: self.undo("anvil_reorg", []),
            lambda: dev("anvil_mine", draw.choice([1, 3, 5000])),
            lambda: dev("anvil_setBalance", CONTRACT, hex(draw.randrange(10**18))),
            lambda: dev("anvil_setNonce", CONTRACT, hex(int(dev("eth_getTransactionCount", CONTRACT, "latest"), 16) + 1)),
            lambda: dev("anvil_setCode", CONTRACT, draw.choice(CODES)),
            lambda: dev("anvil_setStorageAt", CONTRACT, word(0), word(draw.randrange(100))),
            lambda: dev("anvil_setNextBlockBaseFeePerGas", hex(draw.randrange(1, 20) * GWEI)),
            lambda: (dev("anvil_reset"), self.snapshots.clear()),
        ]


def outcome(dev, *call):
    try:
        return dev(*call)
    except CallRefused as error:
        return str(error), error.data


def expected_tips(dev, block):
    """Return the lowest and the highest tip of a block, from its receipts."""
    paid = [int(each["effectiveGasPrice"], 16) - int(block["baseFeePerGas"], 16) for each in dev("eth_getBlockReceipts", block["hash"])]
    return [hex(min(paid, default=0)), hex(max(paid, default=0))]


def check(dev):
    """Compare reads at `latest` with those by block hash and with a long fee history, which the cache of the head never serves."""
    block = dev("eth_getBlockByNumber", "latest", False)
    assert block == dev("eth_getBlockByHash", dev("eth_getBlockByNumber", "latest", True)["hash"], False)
    for call in (
        ("eth_getBalance", CONTRACT),
        ("eth_getBalance", SENDER),
        ("eth_getTransactionCount", CONTRACT),
        ("eth_getTransactionCount", SENDER),
        ("eth_getStorageAt", CONTRACT, "0x0"),
        ("eth_call", {"to": CONTRACT}),
    ):
        assert outcome(dev, *call, "latest") == outcome(dev, *call, {"blockHash": block["hash"]}), call
    short, long = (dev("eth_feeHistory", count, "latest", [0, 100]) for count in (2, KEPT_BLOCKS_MIN + 1))
    assert all(values == long[name][-len(values) :] for name, values in short.items() if name != "oldestBlock")
    assert (short["baseFeePerGas"][-1], short["reward"][-1]) == (dev("eth_baseFee"), expected_tips(dev, block))


@pytest.mark.parametrize("seed", [pytest.param(1, marks=pytest.mark.long), *(pytest.param(n, marks=pytest.mark.release) for n in (2, 3))])
def test_cached_reads_equal_uncached_reads_across_development_controls(dev, seed):
    walk = Walk(dev, seed)
    for step in walk.draw.choices(walk.steps(), k=200):
        step()
        check(dev)
        check(dev)


def test_mined_transaction_keeps_its_receipt_when_a_lowered_nonce_lets_it_into_the_pool_again():
    with running_anvil() as url, closing(Client(url, timeout=HANG_TIMEOUT_SECONDS)) as client:

        def anvil(method, *arguments):
            return client.batch([(method, arguments)], "")[0]

        raw = "0x" + sign(KEY, int(anvil("eth_chainId"), 16), 0, 21_000, RECEIVER, 1, b"").hex()
        sent = anvil("eth_sendRawTransaction", raw)
        receipt = anvil("eth_getTransactionReceipt", sent)
        anvil("evm_setAutomine", False)
        anvil("anvil_setNonce", SENDER, "0x0")
        assert anvil("eth_sendRawTransaction", raw) == sent
        assert receipt is not None
        assert anvil("eth_getTransactionReceipt", sent) == receipt
