"""Draws sequences of requests from a seed.

A method that starts with `*_` gets the prefix of the node's dialect. An argument that starts with `$` names a value that differs between
nodes, such as `$transaction 0` for the hash that was sent last (`session.Session.resolve`).
"""

import copy
import json
from collections.abc import Iterator
from dataclasses import dataclass
from random import Random
from typing import Any

from tests.shardnet.dev.differential import contracts
from tests.shardnet.dev.differential.contracts import CODE, COINBASE, SENDERS, STORE, STRANGERS, word
from tests.shardnet.dev.differential.nodes import CHAIN_ID
from tests.shardnet.dev.differential.typed_data import draw_typed_data

STEPS = 40
GWEI, COIN = 10**9, 10**18
PERIOD_SECONDS = 10_000
"""Unit of all jumps in time. A sequence takes far less, so the number of a block's period does not depend on the machine's speed."""
MALFORMED_SHARE = 0.08
_JUNK = ["0xzz", "text", -1, 1.5, True, [], {}, "0x" + "f" * 65]
_LEGIBLE = [None, 1, "2", "0x", "0x01"]


@dataclass(frozen=True)
class Step:
    """One request. `is_malformed` is true if an argument was replaced, left out or added."""

    method: str
    params: list[Any]
    is_malformed: bool = False
    is_legible: bool = False
    """True if a malformed request may still have a clear meaning: it lacks an argument, or has a number in another notation."""

    def __str__(self) -> str:
        return f"{self.method} {json.dumps(self.params)}"


def draw_steps(seed: int) -> list[Step]:
    """Return the sequence of a seed."""
    draw = _Draw(seed)
    kinds = [
        draw.send,
        draw.execution,
        draw.edit,
        draw.mining,
        draw.clock,
        draw.snapshot,
        draw.filter,
        draw.read,
        draw.signature,
        draw.trace,
        draw.preparation,
        draw.lookup,
    ]
    # Each seed prefers some kinds, so that long chains of related steps occur.
    weights = [weight * draw.choice([0.2, 1, 3]) for weight in (6, 3, 2, 2, 1, 1.5, 2, 6, 0.7, 1.5, 1.5, 1.5)]
    if seed % 3 == 0:  # Hardhat lacks these, so its comparison ends at the first.
        kinds, weights = [*kinds, draw.anvil_control], [*weights, 5]
    steps = [Step(method, params) for method, *params in (kind() for kind in draw.choices(kinds, weights, k=STEPS))]
    return [draw.malformed(step) if draw.random() < MALFORMED_SHARE else step for step in steps]


def places(value: Any) -> Iterator[tuple[Any, Any]]:
    """Yield every (container, key) inside a JSON value."""
    for key in value if isinstance(value, dict) else range(len(value)) if isinstance(value, list) else ():
        yield value, key
        yield from places(value[key])


class _Draw(Random):
    def one(self, *choices: Any) -> Any:
        return self.choice(choices)

    def rarely(self, usual: Any, *rare: Any) -> Any:
        return self.choice(rare) if self.random() < 0.12 else usual

    def some(self, **fields: Any) -> dict[str, Any]:
        return {name: value for name, value in fields.items() if self.random() < 0.5}

    def thinned(self, fields: dict[str, Any]) -> dict[str, Any]:
        """Return the fields of a call or a send, often without its sender, and sometimes without any other one."""
        omitted = self.one(None, None, None, None, "from", self.choice(list(fields)))
        return {name: value for name, value in fields.items() if name != omitted}

    def account(self) -> str:
        return self.one(*SENDERS, *STRANGERS, STORE, COINBASE)

    def number(self) -> str:
        return self.rarely(self.one("latest", "latest", "pending", "$number 0", "$number -1", "$number -2"), "$number 5", "earliest")

    def block(self) -> Any:
        return self.rarely(self.number(), {"blockHash": "$block 0"}, {"blockNumber": "$number 0"}, "$block -1", {"blockHash": word(9)})

    def transaction(self) -> str:
        return f"$transaction {self.one(0, 0, 1, 2)}"

    def action(self) -> dict[str, Any]:
        stored = word(self.randrange(3)) + word(self.randrange(3))[2:]
        reverted = self.choice(contracts.REVERT_DATA)
        inner = self.one(word(STORE) + stored[2:], word(contracts.REVERTS) + reverted[2:])
        return self.one(
            *[{"to": self.account(), "value": hex(self.rarely(self.one(0, 1, COIN), 10**6 * COIN))}] * 2,
            *[{"to": STORE, self.rarely("data", "input"): stored}] * 4,
            {"to": contracts.REVERTS, "data": reverted},
            {"to": self.one(contracts.INVALID, contracts.EXHAUSTS)},
            {"to": contracts.CONTEXT, "value": hex(self.randrange(2))},
            {"to": contracts.FORWARDS, "data": inner},
            {"data": self.choice(contracts.INIT_CODES)},
        )

    def fees(self) -> dict[str, Any]:
        price, tip = hex(self.rarely(self.one(20, 30, 40) * GWEI, 1, 0)), hex(self.rarely(self.one(1, 2, 3) * GWEI, 0, 99 * GWEI))
        listed = {"accessList": self.one([{"address": STORE, "storageKeys": [word(1)]}], [{"address": STORE, "storageKeys": []}], [])}
        dynamic = {"maxFeePerGas": price, "maxPriorityFeePerGas": tip}
        return self.one(dynamic, dynamic, dynamic | listed, {"gasPrice": price}, {"gasPrice": price} | listed)

    def gas(self) -> str:
        return hex(self.rarely(300_000, 20_000, 21_000, 30_000, 40_000_000))

    def send(self) -> list[Any]:
        sender = self.choice(SENDERS)
        nonce, chain = f"$nonce {sender} {self.rarely(0, -1, -1, 1)}", hex(self.rarely(CHAIN_ID, CHAIN_ID, 5))
        if self.random() < 0.4:
            fields = {"from": sender, "nonce": nonce, "gas": self.gas(), "chainId": chain} | self.action() | self.fees()
            if "to" in fields and "maxFeePerGas" in fields and self.random() < 0.1:
                fields["authorizationList"] = [f"$authorization {SENDERS[2]} {self.one(STORE, '0x' + '00' * 20)}"]
            return ["eth_sendRawTransaction", self.rarely("$signed " + json.dumps(fields), "$signed again")]
        fields = self.one({"from": sender}, {"from": sender} | self.some(nonce=nonce, chainId=chain), {"from": self.account()})
        fees = self.rarely(self.one({}, self.fees()), {"maxFeePerGas": hex(20 * GWEI)}, {"maxPriorityFeePerGas": hex(2 * GWEI)})
        gas = self.one({"gas": self.gas()}, {"gas": self.gas()}, {}, {"gas": None})  # A session fills in no null.
        return ["eth_sendTransaction", self.thinned(fields | self.action() | gas | self.rarely(fees, self.both_fees()))]

    def both_fees(self) -> dict[str, Any]:
        return {"gasPrice": hex(20 * GWEI), "maxFeePerGas": hex(30 * GWEI), "maxPriorityFeePerGas": hex(GWEI)}

    def call(self) -> dict[str, Any]:
        extra = self.rarely({}, {"gas": self.gas()}, self.fees(), self.fees(), self.both_fees())
        return self.thinned({"from": self.rarely(self.choice(SENDERS), self.account())} | self.action() | extra)

    def block_override(self) -> dict[str, Any]:
        time, coinbase, random = self.one("time", "timestamp"), self.one("coinbase", "feeRecipient"), self.one("random", "prevRandao")
        return self.some(**{time: "0x7", coinbase: STRANGERS[1], random: word(7)}, number="0x63", gasLimit="0xf4240", blobBaseFee="0x7")

    def preparation(self) -> list[Any]:
        return self.one(
            ["eth_fillTransaction", self.call()],
            ["eth_createAccessList", self.call()],
            ["eth_call", {"to": contracts.BLOCK}, "latest", {}, self.block_override()],
            [self.one("eth_call", "eth_estimateGas"), "$filled " + json.dumps({"from": SENDERS[0], "to": STORE})],
        )

    def lookup(self) -> list[Any]:
        return self.one(
            *[["eth_pendingTransactions"]] * 2,
            [self.one("eth_mining", "eth_requestAccounts", "anvil_getGenesisTime")],
            ["eth_getUncleCountByBlockNumber", "$number 0"],
            ["eth_getUncleCountByBlockHash", "$block 0"],
            ["eth_getUncleByBlockNumberAndIndex", "$number 0", "0x0"],
            ["eth_getStorageValues", {STORE: [word(0), word(1)]}, "latest"],
            ["ots_hasCode", self.account(), "latest"],
            ["ots_getTransactionError", self.transaction()],
            ["debug_traceTransaction", self.transaction(), {"tracer": "noopTracer"}],
            ["debug_traceCall", self.call(), "latest", {"tracer": self.one("noopTracer", "noopTracer", "4byteTracer")}],
            ["debug_traceBlockByNumber", "$number 0", {"tracer": "noopTracer"}],
        )

    def execution(self) -> list[Any]:
        call = self.call()
        override = {
            STORE: self.one({"stateDiff": {word(1): word(5)}}, {"state": {}}, {"code": CODE[contracts.REVERTS]}, {"balance": "0x5"})
        }
        return self.one(
            ["eth_call", call],
            ["eth_call", call, self.block()],
            ["eth_call", call, "latest", override],
            ["eth_estimateGas", call],
            ["eth_estimateGas", call, self.block()],
        )

    def edit(self) -> list[Any]:
        account = self.account()
        holder = self.rarely(self.one(*STRANGERS, STORE, COINBASE), account)
        return self.one(
            ["*_setBalance", account, hex(self.rarely(self.one(COIN, 500 * COIN), 0, 1, 2**255))],
            ["*_setNonce", account, f"$nonce {account} {self.rarely(self.one(0, 1, 7), -1)}"],
            ["*_setCode", holder, self.one("0x", CODE[STORE], CODE[contracts.REVERTS])],
            ["*_setStorageAt", self.rarely(STORE, account), hex(self.randrange(3)), word(self.randrange(3))],
            ["*_impersonateAccount", account],
            ["*_impersonateAccount", STRANGERS[0]],
            ["*_stopImpersonatingAccount", account],
        )

    def mining(self) -> list[Any]:
        return self.one(
            ["evm_mine"],
            ["evm_mine"],
            ["*_mine"],
            ["*_mine", hex(self.randrange(4))],
            ["evm_setAutomine", False],
            ["evm_setAutomine", self.one(True, False)],
            ["*_getAutomine"],
            ["*_dropTransaction", self.transaction()],
            ["*_setNextBlockBaseFeePerGas", hex(self.rarely(self.one(1, 5) * GWEI, 0, 7, 25 * GWEI))],
            ["*_setCoinbase", self.one(COINBASE, STRANGERS[1])],
            ["evm_setBlockGasLimit", hex(self.one(1_000_000, 16_000_000))],
        )

    def clock(self) -> list[Any]:
        seconds, time = self.one(1, 3) * PERIOD_SECONDS, f"$time {self.rarely(self.one(1, 2), -1)}"
        return self.one(
            ["evm_increaseTime", self.one(seconds, hex(seconds))],
            ["evm_setNextBlockTimestamp", time],
            ["evm_mine", time],
            ["*_mine", hex(self.one(1, 3)), hex(PERIOD_SECONDS)],
        )

    def snapshot(self) -> list[Any]:
        return self.one(["evm_snapshot"], ["evm_revert", f"$snapshot {self.one(0, 0, 1)}"])

    def criteria(self) -> dict[str, Any]:
        topics = self.one([], [word(1)], [None, word(1)], [[word(0), word(2)]], [[]], [None, None, None])
        return self.some(address=self.one(STORE, [STORE, COINBASE], COINBASE, []), topics=topics)

    def filter(self) -> list[Any]:
        known = f"$filter {self.one(0, 0, 1)}"
        blocks = self.rarely(self.some(fromBlock=self.number(), toBlock=self.number()), {"blockHash": self.one("$block 0", word(9))})
        return self.one(
            ["eth_newFilter", self.criteria() | self.rarely({}, {"fromBlock": "$number -2"})],
            ["eth_newBlockFilter"],
            ["eth_newPendingTransactionFilter"],
            *[["eth_getFilterChanges", known]] * 4,
            ["eth_getFilterLogs", known],
            ["eth_uninstallFilter", known],
            *[["eth_getLogs", self.criteria() | blocks]] * 3,
        )

    def read(self) -> list[Any]:
        full, index, block = self.one(True, False), hex(self.one(0, 0, 1)), self.rarely("$block 0", "$block -1", word(9))
        at = self.rarely([self.block()], [])
        return self.one(
            *[["eth_getBalance", self.account(), *at], ["eth_getTransactionCount", self.account(), *at]] * 2,
            ["eth_getCode", self.account(), *at],
            ["eth_getStorageAt", STORE, self.one(hex, word)(self.randrange(3)), *at],
            *[["eth_getTransactionReceipt", self.transaction()], ["eth_getTransactionByHash", self.transaction()]] * 3,
            *[["eth_getBlockByNumber", self.number(), full]] * 2,
            ["eth_getBlockByHash", block, full],
            ["eth_getBlockTransactionCountByNumber", self.number()],
            ["eth_getBlockTransactionCountByHash", block],
            ["eth_getTransactionByBlockNumberAndIndex", self.number(), index],
            ["eth_getTransactionByBlockHashAndIndex", block, index],
            ["eth_feeHistory", hex(self.one(1, 2)), self.one("latest", "$number 0"), self.one([], [25, 75])],
            [self.one("eth_gasPrice", "eth_maxPriorityFeePerGas", "eth_blobBaseFee", "eth_coinbase", "eth_accounts")],
            [self.one("eth_chainId", "net_version", "net_listening", "eth_syncing", "eth_blockNumber")],
            ["web3_sha3", "0x1234"],
        )

    def signature(self) -> list[Any]:
        signer, message, typed = self.rarely(SENDERS[0], STRANGERS[0]), self.one("0x", "0x1234", word(1)), draw_typed_data(self)
        return self.one(
            ["eth_sign", signer, message],
            ["personal_sign", message, signer],
            *[["eth_signTypedData_v4", signer, self.rarely(typed, json.dumps(typed))]] * 4,
        )

    def trace(self) -> list[Any]:
        sent, call = self.transaction(), self.some(**{"from": SENDERS[0]}) | {"gas": hex(300_000)} | self.action()
        return self.one(
            ["trace_transaction", sent],
            ["trace_block", "$number 0"],
            ["trace_replayBlockTransactions", "$number 0", ["trace"]],
            ["debug_traceTransaction", sent, {"tracer": "callTracer"}],
            ["debug_traceCall", call, "latest", {"tracer": "callTracer"}],
            ["debug_traceTransaction", sent, self.step_options()],
            ["debug_traceCall", call, "latest", self.step_options()],
            ["eth_getBlockReceipts", "$number 0"],
            ["txpool_status"],
        )

    def step_options(self) -> dict[str, bool]:
        names = ("enableMemory", "enableReturnData", "disableStack", "disableStorage")
        return {name: self.one(True, False) for name in names if self.one(True, False)}

    def anvil_control(self) -> list[Any]:
        depth, sent = f"$depth {self.one(1, 2)}", {"from": self.account(), "gas": hex(300_000)} | self.action() | self.fees()
        return self.one(
            ["anvil_rollback", depth],
            ["anvil_reorg", depth, []],
            ["anvil_addBalance", self.account(), hex(COIN)],
            ["anvil_dropAllTransactions"],
            ["anvil_removePoolTransactions", self.choice(SENDERS)],
            ["anvil_setBlockTimestampInterval", PERIOD_SECONDS],
            ["anvil_removeBlockTimestampInterval"],
            ["anvil_setTime", "$time 1"],
            ["anvil_autoImpersonateAccount", self.one(True, False)],
            ["eth_sendUnsignedTransaction", sent],
            ["evm_mine", {"blocks": 2, "timestamp": None}],
            ["anvil_getIntervalMining"],
            [self.one("eth_getAccount", "eth_getAccountInfo"), self.account(), self.one("latest", "$number -1")],
            ["eth_getTransactionBySenderAndNonce", self.choice(SENDERS), hex(self.randrange(3))],
            ["anvil_setMinGasPrice", "0x1"],
        )

    def malformed(self, step: Step) -> Step:
        if "$depth" in str(step):  # Another depth could undo the blocks that every sequence starts with.
            return step
        params = copy.deepcopy(step.params)
        if not params or self.random() < 0.1:
            return Step(step.method, [*params, "0x1"], is_malformed=True)
        if self.random() < 0.2:
            return Step(step.method, params[:-1], is_malformed=True, is_legible=True)
        container, key = self.choice(list(places(params)))
        # A number could be the id of another sequence's snapshot or filter.
        is_legible = self.random() < 0.35 and not str(container[key]).startswith(("$snapshot", "$filter"))
        container[key] = self.choice(_LEGIBLE if is_legible else _JUNK)
        return Step(step.method, params, is_malformed=True, is_legible=is_legible)
