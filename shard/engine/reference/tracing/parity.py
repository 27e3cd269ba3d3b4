"""The tracer of the trace_* methods, in Parity's format: a flat list of call frames, and the changes of the state."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import msgspec

from shard.engine.reference.tracing.errors import geth_error
from shard.engine.reference.tracing.frames import CallTracer, Frame
from shard.engine.reference.tracing.prestate import ACCOUNT_BYTES, SLOT_BYTES, TouchedAccounts
from shard.engine.reference.tracing.tracer import TraceBudget, TracedTransaction
from shard.engine.state.account import EMPTY_ACCOUNT, Account
from shard.views import TraceConfig

LOCATION_BYTES = 240
"""Estimated size in JSON of a frame's block and transaction."""
_REVERTED = "Reverted"
_ERRORS = {
    geth_error(name): text
    for name, text in {
        "Revert": _REVERTED,
        "OutOfGas": "Out of gas",
        "InvalidInstruction": "Bad instruction",
        "FullStack": "Out of stack",
        "InvalidJumpDestination": "Bad jump destination",
        "InsufficientStack": "StackUnderflow",
        "OutOfBoundsRead": "OutOfOffset",
        "WriteProtection": "StateChangeDuringStaticCall",
        "ContractCreationCollision": "CreateCollision",
        "InsufficientFunds": "Insufficient balance for transfer",
        "VMError": "Built-in failed",
        "ReservedBytesInCode": "CreateContractStartingWithEF",
        "CodeTooLarge": "CreateContractSizeLimit",
        "InitCodeTooLarge": "CreateInitCodeSizeLimit",
    }.items()
}
"""Maps geth's EVM error messages to those that anvil shows in Parity-style traces."""
_Json = dict[str, Any]


def _data(value: bytes | None) -> str | None:
    return None if value is None else "0x" + value.hex()


class ParityTracer(CallTracer):
    """Tracer for the trace_* methods. It reports the output and, if requested, the call frames and state changes."""

    def __init__(self, config: TraceConfig, budget: TraceBudget, accounts: TouchedAccounts) -> None:
        super().__init__(config, budget)
        self._accounts = accounts
        self._old_accounts: dict[bytes, Account | None] = {}
        self._old_words: dict[tuple[bytes, int], int] = {}

    def end_transaction(self) -> None:
        if self._config.diff_mode:
            # A delivery may consist of several steps. The oldest value counts.
            accounts, words = self._accounts.before_transaction()
            self._old_accounts = accounts | self._old_accounts
            self._old_words = words | self._old_words

    def result(self, traced: TracedTransaction) -> bytes:
        # Unlike geth's, the top frame does not count the transaction's intrinsic gas and refunds.
        frames = self._frames or self.frames(traced)
        if traced.to is None and frames[0].gas_used:
            words_gas = (len(traced.data) + 31) // 32 * 2  # py-evm charges this part of the intrinsic gas inside the frame.
            frames[0].gas -= words_gas
            frames[0].gas_used -= words_gas
        self._budget.take(2 * len(frames[0].output))
        return msgspec.json.encode(
            {
                "output": _data(frames[0].output),
                "stateDiff": dict(self._changes()) if self._config.diff_mode else None,
                "trace": [] if self._config.omits_frames else list(self._listed(frames)),
                "vmTrace": None,
            }
        )

    def _listed(self, frames: Sequence[Frame]) -> Iterator[_Json]:
        path: list[int] = []
        for frame in frames:
            path = [*path, 0] if frame.depth > len(path) else [*path[: frame.depth - 1], path[frame.depth - 1] + 1] if frame.depth else []
            self._budget.take(LOCATION_BYTES + 4 * len(path))
            yield _body(frame) | {"subtraces": frame.inner, "traceAddress": path}

    def _changes(self) -> Iterator[tuple[str | None, _Json]]:
        created = {frame.to for frame in self._frames if frame.kind.startswith("CREATE")}
        slots: dict[bytes, dict[int, tuple[int, int]]] = {address: {} for address in self._old_accounts}
        for (address, slot), was in sorted(self._old_words.items()):
            if was != (now := self._accounts.get_storage(address, slot)):
                slots.setdefault(address, {})[slot] = was, now
        for address, words in sorted(slots.items()):
            new = self._accounts.get(address)
            old = self._old_accounts.get(address, new)
            if old == new and (new is None or not words):
                continue
            kind = "+" if old is None and address in created else "-" if new is None else "*"
            old = old or EMPTY_ACCOUNT
            new = new or EMPTY_ACCOUNT
            codes = [self._accounts.code_of(each.code_hash) if old.code_hash != new.code_hash else b"" for each in (old, new)]
            self._budget.take(2 * (ACCOUNT_BYTES + SLOT_BYTES * len(words) + sum(map(len, codes))))
            yield (
                _data(address),
                {
                    "balance": _change(kind, hex(old.balance), hex(new.balance)),
                    "code": _change(kind, *map(_data, codes)),
                    "nonce": _change(kind, hex(old.nonce), hex(new.nonce)),
                    "storage": {f"0x{slot:064x}": _change(kind, f"0x{was:064x}", f"0x{now:064x}") for slot, (was, now) in words.items()},
                },
            )


def _change(kind: str, old: object, new: object) -> object:
    """Format one changed value for a Parity state diff. `kind` is `+` if its account was created, `-` if deleted, else `*`."""
    if kind == "*":
        return "=" if old == new else {kind: {"from": old, "to": new}}
    return {kind: new if kind == "+" else old}


def _body(frame: Frame) -> _Json:
    sender = _data(frame.sender)
    to = _data(frame.to)
    value = hex(frame.value)
    kind = frame.kind.lower()
    if kind == "selfdestruct":
        return {"type": "suicide", "action": {"address": sender, "balance": value, "refundAddress": to}, "result": None}
    action = {"from": sender, "gas": hex(frame.gas), "value": value}
    gas_used = hex(frame.gas_used)
    body: _Json
    if kind.startswith("create"):
        action |= {"init": _data(frame.data), "creationMethod": kind}
        body = {"type": "create", "action": action, "result": {"address": to, "code": _data(frame.output), "gasUsed": gas_used}}
    else:
        action |= {"to": to, "input": _data(frame.data), "callType": kind}
        body = {"type": "call", "action": action, "result": {"gasUsed": gas_used, "output": _data(frame.output)}}
    if frame.error:
        body["error"] = _ERRORS.get(frame.error, frame.error)
        if body["error"] != _REVERTED:
            body["result"] = None
    return body
