"""Requests and results of eth_simulateV1 and shard_simulateTransaction, as exchanged between JSON-RPC and the executor."""

from __future__ import annotations

import msgspec

from shard.views import AccessList, AccountOverride, Big, CallOutcome, LogView, SignedAuthorization


class CallToSimulate(msgspec.Struct, frozen=True):
    """An unsigned transaction to simulate. `to`, `nonce` and `gas` are None if the request omitted them."""

    sender: bytes
    to: bytes | None
    nonce: int | None
    gas: int | None
    max_fee: Big
    """Maximum fee in wei per gas."""
    tip: Big
    value: Big
    data: bytes
    access_list: AccessList = ()
    authorizations: tuple[SignedAuthorization, ...] = ()


class BlockToSimulate(msgspec.Struct, frozen=True):
    """A block to simulate: its header fields, its state overrides and its calls."""

    number: int
    timestamp: int
    coinbase: bytes | None = None
    """Fee recipient of the simulated block. None keeps the previous block's fee recipient."""
    gas_limit: int | None = None
    base_fee: Big | None = None
    """Base fee in wei per gas. If None, it follows EIP-1559 when the request sets `validation`, and is 0 otherwise."""
    prev_randao: bytes = bytes(32)
    beacon_root: bytes = bytes(32)
    overrides: tuple[AccountOverride, ...] = ()
    """State overrides, at most one per address. Overriding a precompile's address removes the precompile."""
    moves: tuple[tuple[bytes, bytes], ...] = ()
    """Precompiles to move to another address during the simulation, as (old address, new address) pairs."""
    calls: tuple[CallToSimulate, ...] = ()
    blob_base_fee: Big | None = None
    """The result of BLOBBASEFEE in wei, or None for that of a real block."""


class SimulatedTransaction(msgspec.Struct, frozen=True):
    """The unsigned transaction that a simulated call turned into, with all defaults filled in."""

    hash: bytes
    type: int
    sender: bytes
    to: bytes | None
    nonce: int
    gas: int
    max_fee: Big
    tip: Big
    price: Big
    """Effective gas price in wei per gas."""
    value: Big
    data: bytes
    access_list: AccessList
    authorizations: tuple[SignedAuthorization, ...]


class SimulatedCall(msgspec.Struct, frozen=True):
    """The outcome and logs of one call in a simulated block."""

    outcome: CallOutcome
    gas_before_refunds: int
    logs: tuple[LogView, ...]


class SimulatedBlock(msgspec.Struct, frozen=True):
    """A block produced by eth_simulateV1, with the results of its calls."""

    hash: bytes
    header: bytes
    """The RLP-encoded `primitives.headers.ShardHeader`."""
    size: int
    """Size of the RLP-encoded block in bytes."""
    transactions: tuple[SimulatedTransaction, ...]
    calls: tuple[SimulatedCall, ...]


class Overlay(msgspec.Struct, frozen=True):
    """The temporary state of one shard during shard_simulateTransaction. It holds the changes simulated so far."""

    state_root: bytes
    writes: dict[bytes, bytes]
    """The trie nodes and code of this state that the database lacks."""
    blocks: int
    """Number of steps that have run on this shard, each in its own block."""


class SimulatedStep(msgspec.Struct, frozen=True):
    """The result of simulating a transaction or the delivery of a message."""

    outcome: CallOutcome
    gas_needed: int | None
    """A gas limit with which the step succeeds. None if there is none, or if the message has no gas limit."""
    has_no_code: bool
    logs: tuple[tuple[bytes, tuple[bytes, ...], bytes], ...]
    """(Address, topics, data) of each log."""
    sent: tuple[bytes, ...]
    """The SSZ-encoded cross-shard receipts that the step sent, in order."""
    overlay: Overlay
