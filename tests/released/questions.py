"""Calls of every JSON-RPC method, made after the story. Their results are examples of what clients read."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple

from tests.released.story import BOB, CHAIN_ID, FEES, SAFE, WORD, Story, reverting

CALL_TRACER = {"tracer": "callTracer", "tracerConfig": {"withLog": True}}
DIFFERENCE = {"tracer": "prestateTracer", "tracerConfig": {"diffMode": True}}


class Question(NamedTuple):
    """A call. The results of all calls with the same name are merged into one shape."""

    name: str
    """The method's name, followed by a qualifier if this call's result has a different shape."""
    params: tuple[Any, ...]
    path: str = "/shard/0"

    @property
    def method(self) -> str:
        """Return the name of the method."""
        return self.name.partition(" ")[0]


def questions(story: Story) -> Iterator[Question]:
    """Yield all calls, with those that change state last."""
    yield from _plain(story)
    yield from _of_blocks(story)
    yield from _of_transactions(story)
    yield from _of_calls(story)
    yield from _traces(story)
    yield from _parity_traces(story)
    yield from _otterscan(story)
    yield from _network(story)
    yield from _pool(story)
    yield from _orders(story)


def _plain(story: Story) -> Iterator[Question]:
    sender = story.sender.address
    for name in (
        "eth_accounts",
        "eth_baseFee",
        "eth_blobBaseFee",
        "eth_blockNumber",
        "eth_capabilities",
        "eth_chainId",
        "eth_gasPrice",
        "eth_maxPriorityFeePerGas",
        "eth_syncing",
        "net_listening",
        "net_peerCount",
        "net_version",
        "ots_getApiLevel",
        "rpc_modules",
        "web3_clientVersion",
        "eth_newBlockFilter",
        "eth_newPendingTransactionFilter",
    ):
        yield Question(name, ())
    yield Question("web3_sha3", (WORD,))
    yield Question("eth_getBalance", (sender, "latest"))
    yield Question("eth_getTransactionCount", (sender, "pending"))
    yield Question("eth_getCode", (story.safe,))
    yield Question("eth_getStorageAt", (story.safe, "0x0", "latest"))
    yield Question("eth_getStorageValues", ({story.safe: ["0x0"]},))
    yield Question("eth_getProof", (story.safe, ["0x0"], "latest"))
    yield Question("eth_feeHistory", ("0x3", "latest", [50]))


def _of_blocks(story: Story) -> Iterator[Question]:
    block = story.receipts["call"]
    number, hash = block["blockNumber"], block["blockHash"]
    delivered = _delivery(story)
    for by, place in (("Number", number), ("Hash", hash)):
        yield Question(f"eth_getBlockBy{by}", (place, False))
        yield Question(f"eth_getBlockBy{by} with transactions", (place, True))
        yield Question(f"eth_getHeaderBy{by}", (place,))
        yield Question(f"eth_getBlockTransactionCountBy{by}", (place,))
        yield Question(f"eth_getUncleCountByBlock{by}", (place,))
        yield Question(f"eth_getUncleByBlock{by}AndIndex", (place, "0x0"))
        yield Question(f"eth_getTransactionByBlock{by}AndIndex", (place, "0x0"))
        yield Question(f"eth_getRawTransactionByBlock{by}AndIndex", (place, "0x0"))
    yield Question("eth_getBlockByNumber of genesis", ("earliest", False))
    yield Question("eth_getBlockByNumber unknown", ("0xffffff", False))
    yield Question("eth_getBlockByNumber with deliveries", (delivered["blockNumber"], True))
    yield Question("eth_getBlockReceipts", (number,))
    for name in ("debug_getRawBlock", "debug_getRawHeader", "debug_getRawReceipts"):
        yield Question(name, (number,))
    yield Question("eth_getLogs", ({"fromBlock": "0x0", "address": story.safe},))
    filter = story.network.call("/shard/0", "eth_newFilter", {"fromBlock": "0x0", "address": story.safe})
    yield Question("eth_newFilter", ({"fromBlock": "0x0"},))
    yield Question("eth_getFilterLogs", (filter,))
    for kind, id in story.filters.items():
        yield Question(f"eth_getFilterChanges of {kind}", (id,))
    yield Question("eth_uninstallFilter", (filter,))


def _delivery(story: Story) -> dict[str, Any]:
    """Return the receipt on shard 0 of the result message that a cross-shard call sent back."""
    life = story.network.call("/", "shard_getCrossShardTransaction", story.hashes["message"])["receipts"][0]
    receipt: dict[str, Any] = story.network.call("/shard/0", "eth_getTransactionReceipt", life["returned"]["id"])
    return receipt


def _of_transactions(story: Story) -> Iterator[Question]:
    types = ("legacy", "access list", "call", "set code", "creation")
    for name in types:
        yield Question(f"eth_getTransactionByHash of {name}", (story.hashes[name],))
        yield Question("eth_getTransactionReceipt", (story.hashes[name],))
    delivered = _delivery(story)["transactionHash"]
    yield Question("eth_getTransactionByHash of a delivery", (delivered,))
    yield Question("eth_getTransactionReceipt of a delivery", (delivered,))
    yield Question("eth_getTransactionReceipt unknown", ("0x" + "ee" * 32,))
    yield Question("eth_getRawTransactionByHash", (story.hashes["call"],))
    yield Question("debug_getRawTransaction", (story.hashes["call"],))


def _of_calls(story: Story) -> Iterator[Question]:
    call = {"from": story.sender.address, "to": story.safe, "input": WORD}
    yield Question("eth_call", ({"to": story.safe}, "latest", {BOB: {"balance": "0x1"}}))
    yield Question("eth_estimateGas", (call,))
    yield Question("eth_createAccessList", (call,))
    failing = {"from": story.sender.address, "input": reverting("closed")}
    block = {"blockOverrides": {"time": "0x7fffffff"}, "stateOverrides": {BOB: {"balance": "0x9"}}, "calls": [call, failing]}
    yield Question("eth_simulateV1", ({"blockStateCalls": [block], "traceTransfers": True}, "latest"))


def _traces(story: Story) -> Iterator[Question]:
    number, hash = story.receipts["call"]["blockNumber"], story.receipts["call"]["blockHash"]
    for name, config in (("calls", CALL_TRACER), ("accounts", {"tracer": "prestateTracer"}), ("differences", DIFFERENCE), ("steps", {})):
        yield Question(f"debug_traceTransaction {name}", (story.hashes["maker" if name == "calls" else "call"], config))
    yield Question("debug_traceTransaction logs", (story.hashes["call"], CALL_TRACER))
    yield Question("debug_traceTransaction failure", (story.hashes["failure"], CALL_TRACER))
    yield Question("debug_traceCall", ({"to": story.safe, "input": WORD}, "latest", CALL_TRACER))
    yield Question("debug_traceBlockByNumber", (number, CALL_TRACER))
    yield Question("debug_traceBlockByHash", (hash, CALL_TRACER))


def _parity_traces(story: Story) -> Iterator[Question]:
    number = story.receipts["call"]["blockNumber"]
    kinds = ["trace", "stateDiff"]
    for name in ("call", "maker", "failure"):
        yield Question(f"trace_transaction of {name}", (story.hashes[name],))
    yield Question("trace_block", (number,))
    yield Question("trace_filter", ({"fromBlock": number, "toBlock": number, "toAddress": [story.safe]},))
    yield Question("trace_replayTransaction", (story.hashes["call"], kinds))
    yield Question("trace_replayBlockTransactions", (number, kinds))
    yield Question("trace_call", ({"from": story.sender.address, "to": story.safe, "input": WORD}, kinds, number))


def _otterscan(story: Story) -> Iterator[Question]:
    number, hash, sender = story.receipts["call"]["blockNumber"], story.receipts["call"]["blockHash"], story.sender.address
    yield Question("ots_hasCode", (story.safe, "latest"))
    yield Question("ots_getTransactionError", (story.hashes["failure"],))
    yield Question("ots_traceTransaction", (story.hashes["maker"],))
    yield Question("ots_getInternalOperations", (story.hashes["maker"],))
    yield Question("ots_getBlockDetails", (int(number, 16),))
    yield Question("ots_getBlockDetailsByHash", (hash,))
    yield Question("ots_getBlockTransactions", (int(number, 16), 0, 25))
    yield Question("ots_searchTransactionsBefore", (sender, 0, 25))
    yield Question("ots_searchTransactionsAfter", (sender, 0, 25))
    yield Question("ots_getTransactionBySenderAndNonce", (sender, 1))
    yield Question("ots_getContractCreator", (story.safe,))
    yield Question("erigon_getHeaderByNumber", (int(number, 16),))


def _network(story: Story) -> Iterator[Question]:
    for name in (
        "shard_getNetwork",
        "shard_getSupply",
        "beacon_getHead",
        "beacon_getValidators",
        "beacon_getCommittees",
        "beacon_getEvidence",
        "beacon_getParameters",
    ):
        yield Question(name, (), "/beacon")
    sender = story.sender.address
    yield Question("shard_getBalances", (sender,))
    yield Question("shard_getAccountsPage", ("0x1", None, "0x2"))
    for name in ("transfer", "message", "refund"):
        yield Question(f"shard_getCrossShardTransaction of a {name}", (story.hashes[name],))
    yield Question("shard_getReceiptProof", (story.hashes["transfer"],), "/beacon")
    yield Question("shard_getPendingReceipts", ("0x0", "0x1", "0x0"))
    yield Question("shard_buildTransfer", ("0x0", "0x1", BOB, "0x64"))
    yield Question("shard_buildCall", ("0x0", "0x1", BOB, "0x0", WORD, "0x186a0", sender, "0xc350"))
    yield Question("beacon_getBlock", ("latest",), "/beacon")
    yield Question("beacon_getBlock", (story.crosslinked(),), "/beacon")
    yield Question("beacon_getCrosslinks", ("0x0",), "/beacon")


def _pool(story: Story) -> Iterator[Question]:
    """Yield pool queries, with one transaction priced below the base fee and one behind a nonce gap."""
    first = story.next_nonce()
    # The base fee falls with each idle block, but never below 7 wei.
    yield Question("eth_sendRawTransaction", (story.sign(nonce=first, to=BOB, gas=21_000, maxFeePerGas=6, maxPriorityFeePerGas=0),))
    yield Question("eth_sendRawTransaction", (story.sign(nonce=first + 5, to=BOB, gas=21_000, **FEES),))
    yield Question("txpool_status", ())
    yield Question("txpool_content", ())
    yield Question("txpool_contentFrom", (story.sender.address,))
    yield Question("txpool_inspect", ())
    yield Question("eth_getTransactionByHash of the pool", (story.waiting(),))


def _orders(story: Story) -> Iterator[Question]:
    """Yield calls of the developer controls."""
    account = "0x" + "ac" * 20
    now = int(story.network.call("/shard/0", "eth_getBlockByNumber", "latest", False)["timestamp"], 16)
    yield Question("dev_snapshot", ())
    yield Question("dev_faucet", (BOB, "0x1"))
    yield Question("dev_mine", ("0x2", "0x1"))
    yield Question("dev_increaseTime", (10,))
    yield Question("dev_setNextBlockTimestamp", (now + 100,))
    yield Question("evm_mine", ())
    yield Question("dev_setBalance", (account, hex(10**18)))
    yield Question("dev_setNonce", (account, 3))
    yield Question("dev_setCode", (account, "0x602a5f5260205ff3"))
    yield Question("dev_setStorageAt", (account, "0x0", WORD))
    yield Question("dev_impersonateAccount", (account,))
    yield Question("eth_accounts", ())
    yield Question("eth_sendTransaction", ({"from": account, "to": BOB, "value": "0x1"},))
    yield Question("dev_stopImpersonatingAccount", (account,))
    yield Question("dev_autoImpersonateAccount", (False,))
    yield Question("dev_jumpEpoch", ())
    yield Question("dev_revert", ("0x1",))
    yield Question("dev_setAutomine", (True,))


REFUSED: tuple[tuple[str, str, tuple[Any, ...]], ...] = (
    ("unknown method", "eth_nothing", ()),
    ("missing argument", "eth_getBalance", ()),
    ("wrong argument", "eth_getBalance", ("0x12",)),
    ("unknown block", "eth_getBalance", (BOB, "0xffffff")),
    ("revert", "eth_call", ({"data": reverting("closed")},)),
    ("out of gas", "eth_call", ({"data": SAFE, "gas": hex(58_000)},)),
    ("endless gas", "eth_estimateGas", ({"data": "0x5b5f56", "gas": hex(60_000)},)),
    ("unknown filter", "eth_getFilterChanges", ("0x1",)),
    ("subscription over HTTP", "eth_subscribe", ("newHeads",)),
    ("blocks beyond the head", "eth_getLogs", ({"fromBlock": "0xfffff0", "toBlock": "0xffffff"},)),
    ("blocks in the wrong order", "eth_getLogs", ({"fromBlock": "0x2", "toBlock": "0x1"},)),
    (
        "simulated blocks out of order",
        "eth_simulateV1",
        ({"blockStateCalls": [{"blockOverrides": {"number": "0x51"}}, {"blockOverrides": {"number": "0x50"}}]},),
    ),
    ("too many simulated blocks", "eth_simulateV1", ({"blockStateCalls": [{"blockOverrides": {"number": "0xfffff1"}}]},)),
    ("unknown transaction", "debug_traceTransaction", ("0x" + "ee" * 32,)),
    ("genesis traced", "debug_traceBlockByNumber", ("0x0",)),
    ("history beyond the head", "eth_feeHistory", ("0x1", "0xffffff")),
    ("unknown shard", "shard_buildTransfer", ("0x0", "0x9", BOB, "0x1")),
    ("account that is not impersonated", "eth_sendTransaction", ({"from": BOB, "to": BOB},)),
)
"""Calls that return an error."""


def refused_transactions(story: Story) -> Iterator[tuple[str, str, tuple[Any, ...]]]:
    """Yield transactions that the pool rejects."""
    nonce = story.next_nonce()
    for name, raw in (
        ("nonce too low", story.sign(nonce=0, to=BOB, **FEES)),
        ("insufficient funds", story.sign(nonce=nonce, to=BOB, value=10**30, **FEES)),
        ("too little gas", story.sign(nonce=nonce, to=BOB, gas=20_000, **FEES)),
        ("too much gas", story.sign(nonce=nonce, to=BOB, gas=40_000_000, **FEES)),
        ("tip above fee", story.sign(nonce=nonce, to=BOB, maxFeePerGas=1, maxPriorityFeePerGas=2)),
        ("other shard", story.sign(nonce=nonce, to=BOB, chainId=CHAIN_ID + 1, **FEES)),
        ("no transaction", "0x1234"),
    ):
        yield name, "eth_sendRawTransaction", (raw,)
