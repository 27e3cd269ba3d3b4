"""The intended differences between a fork on `dev` and one on anvil, beyond those of all chains."""

from tests.shardnet.dev.differential.contracts import SENDERS, STORE
from tests.shardnet.dev.differential.forks.source import FORKABLE, HASHES
from tests.shardnet.dev.differential.forks.steps import Inherited
from tests.shardnet.dev.differential.intended import Difference, Intended
from tests.shardnet.dev.differential.steps import Step

_FORKED = hex(FORKABLE.start)
_EMPTY_SLOT_GAS = (19_900, 17_100)
"""Extra gas of a write to a slot that anvil takes for empty, because its rollback has not restored the inherited value."""
_READS_OF_BLOCKS = (
    "eth_getTransactionByBlockNumberAndIndex",
    "eth_getTransactionByBlockHashAndIndex",
    "eth_getTransactionBySenderAndNonce",
    "trace_block",
    "trace_replayBlockTransactions",
)


def _is_inherited_history(d: Difference) -> bool:
    if isinstance(d.step, Inherited):
        return d.ours["matches_source"] and not d.theirs["matches_source"]
    if d.step.method == "debug_traceTransaction" and d.path.startswith("result"):  # anvil caches an old trace, whatever its options.
        is_repeated = sum(step.method == d.step.method for step in d.steps) > 1
        return is_repeated and ("structLogs" in d.theirs["result"]) != ("structLogs" in d.ours["result"])
    if d.step.method == "eth_feeHistory" and d.path.startswith("result"):
        is_longer = len(d.ours["result"]["gasUsedRatio"]) > len(d.theirs["result"]["gasUsedRatio"])
        return is_longer or d.path == f"result.baseFeePerGas.{len(d.ours['result']['gasUsedRatio'])}"
    if d.step.method == "eth_getFilterChanges" and d.path == "result" and d.after("anvil_reset"):  # anvil skips the newly inherited logs.
        return all(each in d.got for each in d.expected)
    return d.step.method in _READS_OF_BLOCKS and d.path == "result" and d.expected in (None, [])


def _is_continued_header(d: Difference) -> bool:
    if d.step.method == "eth_simulateV1":
        return d.field in ("number", "blockNumber", "baseFeePerGas", "gasLimit", "miner", "difficulty", "transactions", "transactionHash")
    if d.step.method == "eth_call" and HASHES in str(d.step) and d.path == "result":  # anvil can show the next base fee.
        return (d.after("anvil_reset") or d.after("evm_revert")) and "latest" in d.step.params and d.expected[:-64] == d.got[:-64]
    return d.field == "difficulty" and d.got == "0x0"


def _is_undone_on_fork(d: Difference) -> bool:
    if d.path == "chain.gasUsed" and STORE in str(d.step) and (d.after("anvil_rollback") or d.after("anvil_reorg")):
        return int(d.expected, 16) - int(d.got, 16) in _EMPTY_SLOT_GAS
    if d.step.method in ("anvil_rollback", "anvil_reorg"):
        return d.path == "accepted" and d.peer_refuses("Resource not found")
    if d.step.method == "evm_revert" and d.theirs.get("result") is True and d.ours.get("result") is False:
        return d.after("anvil_reset") or sum(step.method == "evm_revert" for step in d.steps) > 1
    return False


INTENDED_ON_FORKS = [
    Intended(
        "history",
        "Reads of the forked block and of older ones, also in `eth_feeHistory`, return what the forked chain has.",
        "anvil omits or changes some of it.",
        "Wrong history.",
        _is_inherited_history,
        [Inherited("eth_getTransactionByBlockNumberAndIndex", [_FORKED, "0x0"])],
    ),
    Intended(
        "new blocks",
        "New blocks have no difficulty. `eth_simulateV1` builds on the latest block's header, "
        "and a call sees its base fee after a reset or revert.",
        "The forked chain would do the same.",
        "Headers that no real chain has.",
        _is_continued_header,
        [Step("eth_simulateV1", [{"blockStateCalls": [{"calls": [{"from": SENDERS[0], "to": STORE}]}]}])],
    ),
    Intended(
        "rollbacks",
        "A rollback restores inherited storage, and can return to the forked block. "
        "A revert deletes the later snapshots, and a reset deletes all.",
        "A fork behaves like any other chain.",
        "Controls that fail only on forks.",
        _is_undone_on_fork,
        [Step("evm_mine", []), Step("anvil_rollback", ["$depth 1"])],
    ),
]
