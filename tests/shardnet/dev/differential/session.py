"""Runs a sequence on one node, and returns a transcript without the values that differ from run to run."""

import json
import re
import time
from collections import defaultdict
from typing import Any

from eth_account import Account
from eth_utils import to_checksum_address

from tests.shardnet.dev.differential.contracts import CODE, COINBASE, KEYS, SENDERS, STORE, STRANGERS, word
from tests.shardnet.dev.differential.nodes import ANVIL, CHAIN_ID, HARDHAT, Node
from tests.shardnet.dev.differential.steps import COIN, GWEI, PERIOD_SECONDS, Step

FIRST_HEIGHT, START = 4, 4_000_000_000
"""Height and timestamp of the latest block before the first step."""
GAS_LIMIT = 16_000_000
ANVIL_MINING_SECONDS = 1.0
Outcome = dict[str, Any]
"""A step's `result`, or all fields of its error. After a step that can change the chain, `chain` has the chain's state,
`pooled` the transactions in the pool, and `nonce` the pending nonce that was last looked up. In anvil's dialect, a read of the next block
has that block's transactions in `preview`."""
_READS = (
    "eth_get",
    "eth_call",
    "eth_estimateGas",
    "eth_feeHistory",
    "eth_fillTransaction",
    "eth_createAccessList",
    "eth_pendingTransactions",
    "ots_",
    "eth_sign",
    "personal_",
    "net_",
    "web3_",
    "debug_",
    "trace_",
    "txpool_",
)
_UNDOING = ("evm_revert", "anvil_rollback", "anvil_reorg")
_CREATES = {
    "eth_sendTransaction": "transaction",
    "eth_sendRawTransaction": "transaction",
    "eth_sendUnsignedTransaction": "transaction",
    "evm_snapshot": "snapshot",
    "eth_newFilter": "filter",
    "eth_newBlockFilter": "filter",
    "eth_newPendingTransactionFilter": "filter",
}
_OPAQUE = frozenset({"parentHash", "stateRoot", "transactionsRoot", "receiptsRoot", "withdrawalsRoot", "mixHash", "parentBeaconBlockRoot"})
_UNCOMPARED = frozenset({"r", "s", "v", "yParity", "size", "extraData", "error", "raw", "message"})
"""Fields that depend on a node's default fees, its header format or its wording."""


class BrokenNodeError(Exception):
    """The node fails a request that cannot fail. anvil can lose its latest block, and Hardhat its pending one."""


class Session:
    """One run of a sequence: the hashes and ids that the node returned so far, and its latest block."""

    def __init__(self, node: Node, dialect: str, *, is_peer: bool, hardhat_agent: str = "hardhat 3.18.0") -> None:
        self._hardhat_agent = hardhat_agent
        self._node, self._dialect, self._is_peer = node, dialect, is_peer
        self._is_real_anvil = is_peer and dialect == ANVIL
        self._created: dict[str, list[str]] = defaultdict(list)
        self._names: dict[str, str] = {}
        self._base_fees: dict[str, str] = {}
        self._mined: set[str] = set()
        self._raw, self._nonce = "0x", 0
        self._may_mine_late = False
        """True once `dev` can mine after a response: a transaction may be queued, or automine was turned on again."""
        self._height, self._timestamp, self._requested_times = 0, 0, set[int]()
        self._first_height = FIRST_HEIGHT
        self._random = ""

    def run(self, steps: list[Step]) -> list[Outcome]:
        """Return the outcome of each step on a fresh chain. A peer's transcript ends early if the peer breaks."""
        transcript: list[Outcome] = []
        try:
            self.prepare()
            for index, step in enumerate(steps):
                transcript.append(self.perform(index, step))
        except (BrokenNodeError, TimeoutError):
            if not self._is_peer:
                raise
            self._node.restart()
        finally:
            self._node.disconnect()
        return transcript

    def _request(self, method: str, *params: Any) -> dict[str, Any]:
        prefix, agent = ("hardhat_", self._hardhat_agent) if self._dialect == HARDHAT else ("anvil_", "")
        return self._node.request(method.replace("*_", prefix), list(params), agent)

    def _call(self, method: str, *params: Any) -> Any:
        response = self._request(method, *params)
        if "result" not in response:
            raise BrokenNodeError(self._dialect, method, params, response)
        return response["result"]

    def prepare(self) -> None:
        """Return to genesis, install the contracts, and mine blocks whose fields are the same on all nodes."""
        node, call, is_peer = self._node, self._call, self._is_peer
        if self._is_real_anvil:  # Its snapshots leave out the pool and the mining settings.
            node.restart()
        else:
            assert node.base is None or call("evm_revert", node.base)
            node.base = call("evm_snapshot")
        call("evm_setAutomine", True)
        if not is_peer:
            call("anvil_removeBlockTimestampInterval")
            call("anvil_autoImpersonateAccount", False)
        if call("eth_blockNumber") == "0x0":  # `dev` starts with one empty block.
            call("evm_mine")
        for account in (*SENDERS, *STRANGERS, STORE, COINBASE):
            call("*_stopImpersonatingAccount", account)
        for address, code in CODE.items():
            call("*_setCode", address, code)
        call("*_setBalance", STRANGERS[0], hex(100 * COIN))
        call("*_setCoinbase", COINBASE)
        call("evm_setBlockGasLimit", hex(GAS_LIMIT))
        for timestamp in (START - 2, START - 1, START):
            call("*_setNextBlockBaseFeePerGas", hex(GWEI))
            call("evm_mine", timestamp)
        self._observe()

    def perform(self, index: int, step: Step) -> Outcome:
        """Run one step and return its outcome."""
        requested_before = set(self._requested_times)
        params = self.resolve(step.params)
        self._may_mine_late |= step.method.startswith("eth_send") and bool(re.search(r"\$nonce \w+ 1", str(step)))
        self._may_mine_late |= step.method.endswith("_setAutomine") and step.params[:1] == [True]
        if step.method == "eth_sendTransaction" and params and isinstance(params[0], dict):
            params[0] = self._completed(params[0])
        if self._is_real_anvil and step.method in ("anvil_rollback", "anvil_reorg") and params[0] > 0:
            first = self._call("eth_getBlockByNumber", hex(self._height + 1 - params[0]), False)
            self._call("anvil_setNextBlockBaseFeePerGas", first["baseFeePerGas"])  # anvil would keep that of the undone chain.
        response = self._request(step.method, *params)
        result, error = response.get("result"), response.get("error")
        if self._is_real_anvil and error is None:
            self._restore_base_fee(step.method, params, result)
        if error is not None:
            self._requested_times = requested_before  # A later block may have the refused time by chance.
            outcome = error | {"data": self._error_data(error.get("data"), index)}
        elif (kind := _CREATES.get(step.method)) is not None and isinstance(result, str) and result.startswith("0x"):
            self._created[kind].append(result)
            outcome = {"result": self._names.setdefault(result, f"transaction {index}") if kind == "transaction" else kind}
        elif step.method in ("evm_increaseTime", "anvil_setTime", "anvil_getGenesisTime"):  # The result depends on the wall clock.
            outcome = {"result": "hex" if str(result).startswith("0x") else type(result).__name__}
        else:
            outcome = {"result": self._named(result)}
        if step.method in _UNDOING:
            self._mined.clear()
        if self._dialect == ANVIL and reads_next_block(step):
            outcome["preview"] = self._named(self._call("eth_getBlockByNumber", "pending", False)["transactions"])
        if step.method.startswith(_READS):
            return outcome
        return outcome | {"chain": self._observe(index), "pooled": self._pooled(), "nonce": self._nonce}

    def _error_data(self, data: Any, index: int) -> Any:
        if isinstance(data, dict) and "txHash" in data:
            self._names.setdefault(data["txHash"], f"transaction {index}")
        return self._named(data) if isinstance(data, dict) else data

    def _pooled(self) -> set[str]:
        """Return the transactions in the pool. So a difference between pools shows at its cause, and not in some later step."""
        found = [self._call("eth_getTransactionByHash", sent) for sent in set(self._created["transaction"]) - self._mined]
        return {self._names[each["hash"]] for each in found if each and each["blockNumber"] is None}

    def _restore_base_fee(self, method: str, params: list[Any], result: Any) -> None:
        """Make anvil's snapshots cover the next base fee. Otherwise nothing could be compared after a revert."""
        if method == "evm_snapshot":
            self._base_fees[result] = self._call("anvil_nodeInfo")["environment"]["baseFee"]
        elif method == "evm_revert" and result and params[0] in self._base_fees:
            self._call("anvil_setNextBlockBaseFeePerGas", self._base_fees[params[0]])

    def _completed(self, fields: dict[str, Any]) -> dict[str, Any]:
        """Fill in fees as Hardhat's client does. If the transaction may wait, also fill in gas, unless that is null."""
        may_wait = "nonce" in fields or not self._call("*_getAutomine")
        if fields.get("gasPrice") is None and (self._dialect == HARDHAT or may_wait):
            fields = {"maxFeePerGas": hex(50 * GWEI), "maxPriorityFeePerGas": hex(GWEI)} | fields
        fields = {"gas": hex(300_000)} | fields if may_wait else fields
        return {name: value for name, value in fields.items() if (name, value) != ("gas", None)}

    def _observe(self, index: int = 0) -> dict[str, Any]:
        if self._is_real_anvil or (self._may_mine_late and not self._is_peer):
            self._await_mining()
        block = self._call("eth_getBlockByNumber", "latest", False)
        if block is None:
            raise BrokenNodeError
        height, timestamp = int(block["number"], 16), int(block["timestamp"], 16)
        skipped = [self._call("eth_getBlockByNumber", hex(number), False) for number in range(self._height + 1, height)]
        if self._is_real_anvil and self._may_mine_late and block["transactions"] and not all(each["transactions"] for each in skipped):
            raise BrokenNodeError  # On a busy machine, anvil may mine a stray empty block after a nonce gap was filled.
        transactions = [sent for each in (*skipped, block) for sent in each["transactions"]]
        self._mined.update(transactions)
        for sent in transactions:  # Hardhat gets no hash for a transaction that fails.
            self._names.setdefault(sent, f"transaction {index}")
        chain = self._named({name: block[name] for name in ("number", "timestamp", "gasUsed", "baseFeePerGas", "gasLimit", "miner")})
        chain["transactions"] = self._named(transactions)
        if height > self._height:
            chain["isLater"] = timestamp > self._timestamp
            randoms = [self._random, *(each["mixHash"] for each in (*skipped, block))]
            chain["hasNewRandom"] = len(set(randoms)) == len(randoms)
            chain["isAtRequestedTime"] = height == self._height + 1 and timestamp > self._timestamp and timestamp in self._requested_times
        self._height, self._timestamp, self._random = height, timestamp, block["mixHash"]
        return chain

    def _await_mining(self) -> None:
        """Wait for automine, which anvil runs after the response. A transaction that cannot be mined stays pending."""
        deadline = time.monotonic() + ANVIL_MINING_SECONDS  # expires: anvil does not report that it has finished
        while self._call("txpool_status")["pending"] != "0x0" and self._call("anvil_getAutomine") and time.monotonic() < deadline:
            time.sleep(0.002)

    def _named(self, value: Any, field: str = "") -> Any:
        if isinstance(value, dict):
            return {name: self._named(item, name) for name, item in value.items()}
        if isinstance(value, list):
            return [self._named(item, field) for item in value]
        if field in ("timestamp", "blockTimestamp") and value is not None:
            return f"period {max(-1, round((int(str(value), 0) - START) / PERIOD_SECONDS))}"
        if not isinstance(value, str):
            return (
                round(value * GAS_LIMIT) if isinstance(value, float) or field == "gasUsedRatio" else value
            )  # A share of the gas limit, as whole gas.
        if field in _UNCOMPARED:
            return "text"
        if value not in self._names and len(value) == 66 and field in ("", "hash", "blockHash"):
            block = self._call("eth_getBlockByHash", value, False)
            return f"block {block['number']}" if block else value if not field else "hash"
        return "hash" if field in _OPAQUE else self._names.get(value, value)

    def resolve(self, value: Any) -> Any:
        """Replace the `$` names in a step's arguments with this node's values."""
        if isinstance(value, dict):
            return {name: self.resolve(item) for name, item in value.items()}
        if isinstance(value, list):
            return [self.resolve(item) for item in value]
        if not isinstance(value, str) or not value.startswith("$"):
            return value
        match value[1:].split(" "):
            case ["number", offset]:
                return hex(max(2, self._height + int(offset)))
            case ["block", offset]:
                return self._call("eth_getBlockByNumber", hex(max(2, self._height + int(offset))), False)["hash"]
            case ["depth", blocks]:
                return min(int(blocks), self._height - self._first_height)
            case ["time", periods]:
                self._requested_times.add(timestamp := (round(self._timestamp / PERIOD_SECONDS) + int(periods)) * PERIOD_SECONDS)
                return timestamp
            case ["nonce", account, offset]:
                self._nonce = int(self._call("eth_getTransactionCount", account, "pending"), 16)
                return hex(max(0, self._nonce + int(offset)))
            case ["authorization", account, target]:
                nonce = int(self._call("eth_getTransactionCount", account, "latest"), 16)
                return Account.sign_authorization(
                    {"chainId": CHAIN_ID, "address": to_checksum_address(target), "nonce": nonce}, KEYS[account]
                )
            case ["filled", *_]:
                fields = json.loads(value.partition(" ")[2])
                filled = self._request("eth_fillTransaction", fields).get("result", {}).get("tx", {})
                return fields | {name: filled[name] for name in ("gasPrice", "maxFeePerGas", "maxPriorityFeePerGas") if name in filled}
            case ["signed", "again"]:
                return self._raw
            case ["signed", *_]:
                self._raw = _signed(self.resolve(json.loads(value.partition(" ")[2])))
                return self._raw
            case [kind, age]:
                known = self._created[kind]
                return known[-1 - int(age) % len(known)] if known else word(9) if kind == "transaction" else "0xffffff"
        raise AssertionError(value)


def reads_next_block(step: Step) -> bool:
    """Return whether a step's result depends on the transactions that the next block would have."""
    if step.method in ("eth_estimateGas", "eth_fillTransaction") and step.params[1:] in ([], [None]):
        return True
    return "pending" in step.params and step.method != "eth_getTransactionCount"


def _signed(fields: dict[str, Any]) -> str:
    key = KEYS[fields.pop("from")]
    fields = {"data" if name == "input" else name: value for name, value in fields.items()} | {"chainId": int(fields["chainId"], 16)}
    if "to" in fields:
        fields["to"] = to_checksum_address(fields["to"])
    return Account.sign_transaction(fields, key).raw_transaction.to_0x_hex()
