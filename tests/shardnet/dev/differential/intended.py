"""The intended differences between `dev` and its peers. `make references` writes them into the manual, and their costs into a decision."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from itertools import dropwhile
from textwrap import wrap
from typing import Any

from tests.shardnet.dev.differential.contracts import BLOCK, CODE, FORWARDS, REVERTS, SENDERS, STORE, STRANGERS
from tests.shardnet.dev.differential.nodes import ANVIL, HARDHAT, OTHER
from tests.shardnet.dev.differential.steps import Step

ABSENT = "(absent)"


@dataclass(frozen=True)
class Difference:
    """One place where the outcome of the last of `steps` on `dev` differs from the peer's."""

    dialect: str
    steps: list[Step]
    path: str
    """The place in the outcome, such as `result.gasUsed`. It is `accepted` if only one side returned an error."""
    expected: Any
    got: Any
    theirs: dict[str, Any]
    ours: dict[str, Any]

    @property
    def step(self) -> Step:
        return self.steps[-1]

    @property
    def field(self) -> str:
        return re.sub(r"\.\d+", "", self.path).rpartition(".")[2]

    @property
    def kind(self) -> tuple[str, str, str]:
        return self.dialect, self.step.method, self.field

    def refuses(self, pattern: str) -> bool:
        """Return whether `dev` returned an error that matches."""
        return bool(re.search(pattern, self.ours.get("message", "")))

    def peer_refuses(self, pattern: str) -> bool:
        return bool(re.search(pattern, self.theirs.get("message", "")))

    def after(self, method: str) -> bool:
        return any(step.method == method for step in self.steps)

    def __str__(self) -> str:
        steps = "".join(f"  {step}\n" for step in self.steps)
        return f"dialect {self.dialect}, at {self.path}: want {self.expected}, got {self.got}\n{steps}peer: {self.theirs}\ndev: {self.ours}"


@dataclass(frozen=True)
class Intended:
    """A row of the table. `example` must still show the difference, so that a row cannot outlive its cause."""

    subject: str
    """A few words that name the row in the manual and in the decision."""
    difference: str
    reason: str
    cost: str
    """The work or the loss that removing the difference would take."""
    covers: Callable[[Difference], bool]
    example: list[Step]


def _refusal(pattern: str) -> Callable[[Difference], bool]:
    """Return a function that covers the requests which `dev` refuses with a matching message."""
    return lambda d: d.path in ("accepted", "code") and d.refuses(pattern)


def _is_header(d: Difference) -> bool:
    if d.field == "storageRoot":  # anvil's trie keeps slots whose value is 0.
        return True
    is_first = d.step.method == "eth_getBlockByNumber" and d.ours.get("result") and d.ours["result"]["number"] in ("0x0", "0x1")
    reads_first = d.step.is_legible and d.step.method.startswith(("eth_", "trace_")) and any(each in (1, "0x01") for each in d.step.params)
    is_first = is_first or reads_first
    return d.field == "requestsHash" or (d.field == "isLater" and d.got) or (is_first and d.path.startswith("result"))


def _is_bare_error(d: Difference) -> bool:
    return d.dialect == HARDHAT and d.path == "data" and (d.expected, d.got) == ({"message": "text"}, None)


def _is_geth_block(d: Difference) -> bool:
    """Return whether each word in which the outputs of the contract `BLOCK` differ has a known cause."""
    if (d.dialect, d.step.method, d.path) != (ANVIL, "eth_call", "result") or BLOCK not in str(d.step):
        return False
    causes = {
        1: d.after("*_setCoinbase") and not _has(d.step, "coinbase|feeRecipient"),
        2: d.after("evm_setBlockGasLimit") and not _has(d.step, "gasLimit"),
        3: _has(d.step, "blobBaseFee"),
    }
    words = zip(wrap(d.expected[2:], 64), wrap(d.got[2:], 64), strict=True)
    return all(causes.get(index, False) for index, (theirs, ours) in enumerate(words) if theirs != ours)


def _has(step: Step, field: str) -> bool:
    return bool(re.search(f'{field}(?!": null)', str(step)))


def is_estimated(step: Step) -> bool:
    return step.method == "eth_sendTransaction" and '"gas": "' not in str(step)


def _may_have_pooled(d: Difference) -> bool:
    """Return whether a transaction was sent after automine was turned off."""
    steps = dropwhile(lambda step: (step.method, step.params) != ("evm_setAutomine", [False]), d.steps)
    return any(step.method.startswith("eth_send") for step in steps)


def _is_suggestion(d: Difference) -> bool:
    if d.step.method in ("eth_gasPrice", "eth_maxPriorityFeePerGas"):
        return d.path == "result"
    has_only_tip = any(_has(step, "maxPriorityFeePerGas") and not _has(step, "maxFeePerGas") for step in d.steps)  # anvil cannot estimate
    if has_only_tip and d.dialect == ANVIL and d.path.startswith("result"):  # Its default fee cap lowers the tip.
        is_paid = d.step.method in ("eth_getBalance", "eth_feeHistory") or d.field in ("gasPrice", "effectiveGasPrice")
        if is_paid:
            return True
    if (d.step.method, d.path) == ("eth_estimateGas", "result") and _may_have_pooled(d) and int(d.got, 16) > int(d.expected, 16):
        return True
    if d.step.method == "eth_fillTransaction" and d.field in ("gasPrice", "maxPriorityFeePerGas") and not _has(d.step, d.field):
        return d.got != ABSENT
    if (
        d.dialect == ANVIL and d.field == "gas" and any(is_estimated(step) and not _has(step, '"from') for step in d.steps)
    ):  # It makes none.
        return True
    # anvil and Hardhat settle for so little gas that the forwarder's inner call fails.
    if (d.field == "gas" and d.step.method.startswith("eth_")) or (d.step.method, d.path) == ("eth_estimateGas", "result"):
        return 0.97 < int(d.got, 16) / int(d.expected, 16) < 1.02 or FORWARDS in str(d.steps) or (d.field == "gas" and has_only_tip)
    if d.field == "gas" and d.step.method.startswith(("trace_", "debug_traceTransaction")) and any(map(is_estimated, d.steps)):
        return True
    if d.step.method == "debug_traceTransaction" and any(map(is_estimated, d.steps)) and d.path.startswith("result.structLogs"):
        return FORWARDS in str(d.steps) or d.field == "gasCost"  # A call or a creation passes on the remaining gas.
    if d.path == "chain.gasUsed" and any(is_estimated(step) and FORWARDS in str(step) for step in d.steps):
        return True
    return d.dialect != HARDHAT and (d.field == "maxFeePerGas" or (d.peer_refuses("max.priority") and not _has(d.step, "maxFeePerGas")))


def _is_own_result(d: Difference) -> bool:
    if d.dialect == OTHER and d.refuses("^account limit exceeded|^max fee per gas less|^sender not an eoa|has no .from. field"):
        return True
    # anvil queues a nonce that is too high and has no default tip, so it has refused such a transaction for its fee.
    is_underpriced = d.path == "accepted" and d.peer_refuses(r"too low for the next block|Nonce too high|\(1000000000\) is bigger")
    if d.dialect == OTHER and (d.path in ("code", "data") or is_underpriced):
        return d.theirs["code"] != 3
    if d.dialect == OTHER and d.path == "pooled":
        return d.step.method == "evm_revert" and not d.got
    controls = ("*_mine", "evm_mine", "evm_increaseTime", "evm_setNextBlockTimestamp", "*_stopImpersonatingAccount")
    return d.dialect == HARDHAT and d.path == "result" and d.step.method in controls


def _is_more(d: Difference) -> bool:
    if d.step.is_legible and d.theirs.get("code") == -32602:
        return True
    if d.step.method == "eth_feeHistory" and d.step.params[:1] == ["0x"]:  # `dev` reads this as 0, and anvil as 1.
        return True
    if d.path not in ("accepted", "code", "data"):
        return d.expected == ABSENT or (d.expected is None and "pending" in d.step.params)
    lacks_sender = d.step.method in ("eth_estimateGas", "eth_fillTransaction") and not _has(d.step, '"from')
    if lacks_sender and d.peer_refuses("^Insufficient funds|exceeds allowance"):
        return not d.refuses("^insufficient funds")
    if d.step.method == "eth_call" and len(d.step.params) == 4 and d.peer_refuses("^trailing characters"):  # It has block overrides.
        return d.path == "accepted"
    if d.peer_refuses("ran out of gas"):
        return (d.ours.get("code"), d.ours.get("data")) == (3, "0x")
    if d.step.method == "personal_sign" and d.path == "accepted" and d.got and (d.step.params[2:] or d.step.params[0][:2] != "0x"):
        return True  # As in wallets, a password is ignored, and a message without 0x is text.
    if (d.step.method, d.step.params, d.path) == ("evm_mine", [{}], "accepted"):
        return True
    if d.step.method == "eth_estimateGas" and d.peer_refuses("exceeds allowance") and _has(d.step, "maxFeePerGas"):
        return d.path == "accepted" or d.ours["code"] == 3  # anvil divides the balance by the fee cap, and `dev` by the price.
    if d.step.method == "eth_estimateGas" and d.peer_refuses("but got 0$"):  # As in geth, 0 sets no limit.
        return d.path == "accepted" or d.ours["code"] == 3
    if d.peer_refuses("BlockOutOfRange"):
        return d.path == "accepted" and d.step.method.startswith(("eth_getLogs", "eth_getBlock", "eth_getTransactionBy"))
    return d.peer_refuses(
        r'expected tuple variant|invalid value: string "0x\w{64}"|expected a 32 byte|must be a non-negative|is not supported|already mined'
        r"|creation without any data|Cannot set account nonce|Required data unavailable|expected fewer elements|nonce \d+ too low, expected"
        r"|greater than the cap|gas limit is 16777216|^Method not found"
    )


def _is_invalid(d: Difference) -> bool:
    if d.step.method in ("eth_estimateGas", "eth_fillTransaction", "eth_createAccessList") and d.refuses(
        r"^insufficient funds|^max .*fee per gas|exceeds allowance \((\d{1,4}|1\d{4}|20\d{3})\)"
    ):
        return d.dialect != HARDHAT or not d.refuses("^insufficient funds")
    if d.step.method == "debug_traceCall":
        return d.refuses("^insufficient funds|^max .*fee per gas")
    if d.step.method == "eth_signTypedData_v4":
        return d.step.is_malformed and d.path == "accepted"
    return d.dialect == ANVIL and d.path == "accepted" and d.refuses("^(intrinsic gas|invalid chain id|chainId does not match)")


def _is_other_error(d: Difference) -> bool:
    if d.path not in ("code", "data"):
        legible = "want a block number|reward percentile|hex string has length|field stateDiff"
        return d.step.is_malformed and d.refuses(legible if d.step.is_legible else "^invalid argument|^too many arguments")
    ours, theirs = (next((fault for fault in _FAULTS if refuses(fault)), None) for refuses in (d.refuses, d.peer_refuses))
    return (
        (None not in (ours, theirs) and ours != theirs)
        or (d.dialect == ANVIL and d.refuses("^chainId does not match") and d.peer_refuses("^invalid chain id"))
        or (
            d.refuses("^(invalid argument|too many arguments|missing value)")
            and (d.step.is_malformed or d.step.method == "eth_signTypedData_v4")
        )
        or (ours is not None and (d.step.is_malformed or (is_estimated(d.step) and d.theirs["code"] == 3)))
        or (theirs is not None and is_estimated(d.step) and d.dialect == HARDHAT and d.ours["code"] == 3)
        or (d.refuses("^gas required exceeds") and (d.peer_refuses("^EVM error") or d.theirs["code"] == 3))
    )


_FAULTS = (
    "(?i)replacement transaction",
    "already known|already imported|Known transaction",
    "intrinsic gas too low|gas floor|requires at least",
    "gas too high|exceeds block gas",
    "less than block base fee|too low for the next",
    "(?i)nonce too",
    "(?i)max ?priority ?fee",
    "(?i)chain ?id",
    "(?i)insufficient funds|enough funds",
    "(?i)unknown account|No Signer",
    "not found|invalid block tag|BlockOutOfRange",
    "(?i)revert|out of gas|invalid opcode|EVM error",
)
"""Each pattern matches the messages of all nodes for one fault of a transaction."""


def _is_pool_order(d: Difference) -> bool:
    # anvil orders by fee cap, and loses a transaction whose cap is above that of its sender's previous one.
    if d.dialect == ANVIL and d.theirs.get("preview") != d.ours.get("preview"):
        if "$authorization" in str(d.steps) and d.ours["preview"][:1] != d.theirs["preview"][:1]:  # If first, it uses up the other's nonce.
            return bool(d.ours["preview"]) and len(d.theirs["preview"]) >= 2
        return len(d.ours["preview"]) >= max(2, len(d.theirs["preview"]))
    if d.step.method == "eth_pendingTransactions" and d.path.startswith("result."):
        theirs, ours = ([each["hash"] for each in side["result"]] for side in (d.theirs, d.ours))
        if theirs != ours:
            return sorted(theirs) == sorted(ours)
    if d.step.method in ("evm_setAutomine", "evm_revert", "*_setNonce", "*_setBalance") and d.path.startswith(("chain", "pooled")):
        heights = [int(each["chain"]["number"], 16) for each in (d.theirs, d.ours)]
        if heights[0] < heights[1] and d.ours["chain"]["transactions"]:
            return True
    if d.path == "nonce" or (d.step.method == "eth_getTransactionCount" and "pending" in d.step.params and d.path == "result"):
        if int(str(d.got), 0) > int(str(d.expected), 0):
            return d.dialect == HARDHAT and d.after("evm_setAutomine")
        has_gap = d.dialect == ANVIL and any(map(d.after, ("*_dropTransaction", "anvil_rollback", "anvil_reorg")))
        return d.after("evm_setAutomine") and (has_gap or "$authorization" in str(d.steps))
    if d.step.method in ("*_setNonce", "*_setBalance") and d.path == "pooled":
        return d.got < d.expected
    if d.dialect == ANVIL and d.step.method == "eth_getFilterChanges":  # anvil reports a transaction once it is executable.
        return d.after("eth_newPendingTransactionFilter") and bool(re.search(r"\$nonce \w+ 1", str(d.steps)))
    if d.dialect == ANVIL and d.path.startswith(("chain", "pooled")):
        theirs, ours = ({*each["chain"]["transactions"], *each["pooled"]} for each in (d.theirs, d.ours))
        has_mined = "isLater" in d.theirs["chain"] or d.step.method == "anvil_reorg"
        if has_mined and theirs < ours:  # anvil drops what a block cannot take, such as an underpriced transaction.
            return True
        return max(len(each["chain"]["transactions"]) for each in (d.theirs, d.ours)) > 1
    is_pending = "pending" in d.step.params or "'blockNumber': None" in str(d.theirs)
    return d.dialect == ANVIL and is_pending and d.field == "gasPrice"


def _is_geth_step(d: Difference) -> bool:
    """Return whether a struct log differs because it follows geth: in the cost of a halt, or in the format that other clients get."""
    if (found := re.match(r"result\.structLogs\.(\d+)\.", d.path)) is None:
        return False
    step = d.theirs["result"]["structLogs"][int(found[1])]
    if d.field == "gasCost" and "error" in step:
        return True
    return d.dialect == OTHER and (d.field == "refund" or (d.field in ("memory", "returnData", "error") and d.got == ABSENT))


def _is_geth_trace(d: Difference) -> bool:
    if d.step.method == "ots_getTransactionError":
        return (d.path, d.expected, d.got) == ("result", "0x", None)
    if not d.step.method.startswith(("debug_", "trace_")):
        return False
    if _is_geth_step(d):
        return True
    if d.step.is_malformed and d.step.method.startswith("debug_"):  # Without its tracer's name, it selects the opcode log.
        return d.path.startswith("result") or d.refuses("transaction not found")
    if d.dialect == ANVIL and d.path == "result.gasUsed":  # anvil adds the gas of the block's earlier transactions.
        return d.step.method == "debug_traceTransaction" and int(d.expected, 16) >= int(d.got, 16) + 21_000
    return d.path == "result.gas" or d.refuses("transaction not found") or (d.path == "result" and (d.expected, d.got) == ([], None))


def _has_replaced_queued(d: Difference) -> bool:
    queued = re.findall(r"\$nonce (\w+) 1", str([step for step in d.steps if step.method.startswith("eth_send")]))
    return len(set(queued)) < len(queued)


def _has_edit_between_rollbacks(methods: list[str]) -> bool:
    """If the second rollback has depth 0, anvil restores a state that it cached before the first, and so loses the edit."""
    undo, edit = "anvil_(rollback|reorg)", "_(set|add)(Balance|Code|Nonce|StorageAt)"
    return bool(re.search(f"{undo}.*{edit}.*{undo}", " ".join(methods)))


def _is_peer_fault(d: Difference) -> bool:
    methods = [step.method for step in d.steps]
    if d.step.method == "evm_revert" and d.theirs.get("result") is False:
        return methods.count("evm_revert") > 1
    if d.dialect == ANVIL and _has_edit_between_rollbacks(methods):
        return True
    has_undone = any(map(d.after, ("evm_revert", "anvil_rollback", "anvil_reorg")))
    if has_undone and d.step.method.startswith("eth_getFilter") and d.path == "result":  # The peers report undone blocks.
        return True
    if d.dialect == HARDHAT:
        drains = "eth_getFilterLogs" in methods and sum(method.startswith("eth_getFilter") for method in methods) > 1
        return d.path == "result" and d.step.method.startswith(("eth_getFilter", "eth_getLogs")) and (drains or "[[]]" in str(d.steps))
    if d.dialect == ANVIL and d.path == "pooled" and d.step.method == "evm_revert":  # anvil leaves its pool as it is.
        return True
    has_moved_time = d.after("anvil_setTime") or (d.step.method == "*_mine" and len(d.step.params) == 2)
    if has_moved_time and d.after("anvil_setBlockTimestampInterval") and d.field in ("timestamp", "isAtRequestedTime"):
        return True
    if d.dialect == ANVIL and d.after("*_dropTransaction") and d.step.method in ("eth_getTransactionByHash", "txpool_status"):
        return d.path == "result.queued" or (d.path == "result" and d.expected is None and d.got["blockNumber"] is None)
    if d.dialect == ANVIL and d.path == "pooled" and d.step.method.startswith("eth_send"):  # anvil keeps both queued transactions.
        return _has_replaced_queued(d) and d.got < d.expected
    if d.step.method == "*_dropTransaction":
        return (
            d.dialect == ANVIL and d.path in ("result", "pooled") and bool(d.ours.get("result")) and (not d.expected or d.path == "pooled")
        )
    return has_undone and d.field in ("timestamp", "isAtRequestedTime", "miner", "gasLimit")


_SEND = {"from": SENDERS[0], "to": STRANGERS[0], "gas": "0x5208", "nonce": "0x0", "chainId": "0x7a69", "gasPrice": hex(10**10)}
INTENDED = [
    Intended(
        "balances",
        "Balances that add up to more than about 10^30 wei are refused.",
        "A reserve account pays for them, so that the coin supply adds up.",
        "A genesis state of its own, which no node could replay. Near 2^256 wei, also the supply checks, whose sums would overflow.",
        _refusal("the developer account has"),
        [Step("*_setBalance", [STRANGERS[0], hex(2**255)])],
    ),
    Intended(
        "earlier times",
        "A time before the latest block is refused. To start a chain earlier, use `--timestamp`.",
        "All chains share one clock, and a message arrives after it was sent.",
        "Exceptions in the checks of headers, the clock and the hard fork schedule.",
        _refusal("is before the newest"),
        [Step("anvil_setTime", ["$time -1"])],
    ),
    Intended(
        "gas limit",
        "A gas limit below 21,000 is refused, and one above 2^63 - 1 is lowered to that.",
        "No transaction fits in a smaller block, and none could use a larger one.",
        "Exceptions in the base fee's formula and in the checks of crosslinks.",
        _refusal("want a gas limit from"),
        [Step("evm_setBlockGasLimit", ["0x5207"])],
    ),
    Intended(
        "system contracts",
        "System contracts and the code of precompiles cannot be edited.",
        "Messages and staking need the contracts. The peers never run such code.",
        "A check for precompiles before each call of the fast engine, and chains that an edit can halt.",
        _refusal("is a system contract"),
        [Step("*_setCode", [f"0x{1:040x}", CODE[STORE]])],
    ),
    Intended(
        "blocks",
        "No two blocks share a second, except with `--repeat-timestamps`. Hashes and roots differ. "
        "`shardnet dev` starts with an empty block 1.",
        "Blocks are those of a real shard. Contracts that checkpoint by time merge blocks that share a second.",
        "For times, only another default. For hashes, a second block format. Without block 1, a chain that no node could replay.",
        _is_header,
        [Step("eth_getBlockByNumber", ["latest", False])],
    ),
    Intended(
        "random values",
        "Except under `shardnet-anvil`, blocks share their `PREVRANDAO` until the next beacon block, as on a network. "
        "To vary a draw, call `hardhat_setPrevRandao` before each block.",
        "The rules take the value from the beacon chain, and `dev` mines a beacon block only when it needs one.",
        "A beacon block for every block, or chains that no node could replay.",
        lambda d: d.dialect != ANVIL and d.path == "chain.hasNewRandom",
        [Step("evm_mine", [])],
    ),
    Intended(
        "error data",
        "Hardhat's errors do not repeat their message in `data`.",
        "Clients read the message from the error itself, and take `data` for revert data.",
        "Clients would take the message for revert data.",
        _is_bare_error,
        [Step("eth_getBalance", ["text", "latest"])],
    ),
    Intended(
        "estimates and fees",
        "Estimates, suggested tips and default fees differ.",
        "They are a real node's, and cover inner calls and any place in the next block.",
        "An estimator for each peer, whose results could fail on a network.",
        _is_suggestion,
        [Step("eth_sendTransaction", [{"from": SENDERS[0], "to": STORE}]), Step("eth_getTransactionByHash", ["$transaction 0"])],
    ),
    Intended(
        "`shardnet dev`'s own results",
        "In `shardnet dev`, some controls such as `evm_mine` return other results than in Hardhat. Other clients get geth's error codes "
        "and its checks of fees and pools, must name a send's sender, and cannot send a raw transaction from an account with code. "
        "Their reverts empty the pools. `shardnet-anvil` has none of these differences.",
        "`shardnet dev` responds as the node of a network does.",
        "Other error codes and pool rules in tests than on a network.",
        _is_own_result,
        [Step("*_mine", [])],
    ),
    Intended(
        "accepted requests",
        "Some requests that a peer refuses succeed, and some responses have more fields.",
        "Their meaning is clear.",
        "A stricter parser and a second form of responses for each peer.",
        _is_more,
        [Step("eth_getBalance", [STRANGERS[0]])],
    ),
    Intended(
        "invalid transactions",
        "A transaction that no block could hold is not sent, estimated, filled or traced. Incomplete typed data is refused.",
        "The peers' results are unusable.",
        "Such a send would return a hash and never get a receipt.",
        _is_invalid,
        [Step("eth_sendTransaction", [_SEND | {"data": "0x11"}])],
    ),
    Intended(
        "choice of error",
        "A request with several faults may get the error for another one. A malformed or extra argument, or a wrong `chainId` field, "
        "always gets -32602.",
        "Checks run in another order.",
        "A copy of the parser and the checks for each peer.",
        _is_other_error,
        [Step("eth_sendTransaction", [{"from": STRANGERS[0], "to": REVERTS}])],
    ),
    Intended(
        "pool",
        "Blocks take pooled transactions by nonce and tip, with automine at once. "
        "Underpriced transactions wait. Pending nonces count them, but neither authorizations nor transactions behind a gap. "
        "Pending filters report queued transactions. An account edit drops those that it makes invalid. "
        "`eth_pendingTransactions` may list the senders in another order.",
        "The pool is a real node's.",
        "A second pool. Tests would no longer see the order that a network gives.",
        _is_pool_order,
        [
            Step("evm_setAutomine", [False]),
            Step("eth_sendTransaction", [_SEND | {"gasPrice": "0x1"}]),
            Step("eth_getTransactionCount", [SENDERS[0], "pending"]),
        ],
    ),
    Intended(
        "traces",
        "The outermost frame of `callTracer` has its transaction's gas, and an unknown transaction has no trace. "
        "An opcode that halts has its own `gasCost` and geth's error text. Other clients of `shardnet dev` get geth's struct logs.",
        "Traces follow geth.",
        "A variant of the tracer for each peer. Programs that read geth's traces from `shardnet-anvil` would get other numbers.",
        _is_geth_trace,
        [Step("debug_traceTransaction", ["$transaction 0", {"tracer": "callTracer"}])],
    ),
    Intended(
        "`4byteTracer`",
        "Hardhat's `4byteTracer` is missing.",
        "The frames of `callTracer` have the same selectors.",
        "Another tracer.",
        lambda d: "4byteTracer" in str(d.step) and d.refuses("field tracer"),
        [Step("debug_traceCall", [{"to": STORE}, "latest", {"tracer": "4byteTracer"}])],
    ),
    Intended(
        "a call's block",
        "A call at `latest` sees that block's coinbase and gas limit, and not those set for the next one. "
        "The block override `blobBaseFee` takes effect.",
        "Calls follow geth.",
        "Calls would see a block that does not exist, and not the value that they name.",
        _is_geth_block,
        [Step("eth_call", [{"to": BLOCK}, "latest", {}, {"blobBaseFee": "0x7"}])],
    ),
    Intended(
        "reverts and filters",
        "A revert restores the pools and all settings of the next block, and a failed one deletes nothing. "
        "Filters omit undone blocks or report their logs as removed, and `eth_getFilterLogs` consumes nothing. `[]` matches any topic. "
        "Any pooled transaction can be dropped alone, and a replaced one leaves the pool. "
        "A new timestamp interval counts from the latest block. A rollback of 0 blocks keeps account edits.",
        "The peers' behaviour looks accidental.",
        "Each fault would need imitating, and tests could lose state after a revert.",
        _is_peer_fault,
        [Step("eth_sendTransaction", [_SEND | {"nonce": "0x1"}]), Step("*_dropTransaction", ["$transaction 0"])],
    ),
]
