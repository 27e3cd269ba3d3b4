"""Signs a workload's transactions and encodes them as JSON-RPC batches."""

from __future__ import annotations

from dataclasses import dataclass

import coincurve

from benchmarks.load.pools import swap_call
from benchmarks.load.tenths import Part
from benchmarks.load.workload import MAX_FEE_WEI, TIP_WEI, Action, Planned, Workload, address_of
from primitives.hashing import keccak256
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.transactions.encoding import encode_signed
from shard.transactions.rlp import creation_address

VALUE_WEI = 1_000
"""Value of each coin transfer, local or cross-shard."""
TOKEN_UNITS = 1
"""Amount of each ERC-20 transfer."""
_TRANSFER_SELECTOR = keccak256(b"transfer(address,uint256)")[:4]


@dataclass(frozen=True, slots=True)
class Lane:
    """One connection to a shard. Each sender uses a single lane, so its nonces arrive in order."""

    shard: int
    connection: int
    connections: int
    """Total number of connections to this lane's shard."""

    def has(self, sender: int) -> bool:
        """Return whether this lane carries the transactions of `sender`."""
        return sender % self.connections == self.connection


@dataclass(frozen=True, slots=True)
class Signed:
    """The signed transactions of one lane, in sending order."""

    hashes: list[bytes]
    batches: list[bytes]
    """Encoded JSON-RPC requests of `batch_size` calls each. The last may have fewer."""

    def part(self, part: Part, batch_size: int) -> Signed:
        """Return the transactions that belong to one part of a run."""
        numbers = part.of(len(self.batches))
        return Signed(self.hashes[numbers.start * batch_size : numbers.stop * batch_size], self.batches[numbers.start : numbers.stop])


def sign_lane(workload: Workload, lane: Lane, batch_size: int) -> Signed:
    """Sign the workload's transactions that belong to a lane, and group them into batches."""
    keys = [workload.key(sender) for sender in range(workload.senders)]
    addresses = [address_of(key) for key in keys]
    contract = contract_address(workload)
    hashes: list[bytes] = []
    batches: list[bytes] = []
    calls: list[bytes] = []
    for planned in workload.planned(lane.shard):
        if not lane.has(planned.sender):
            continue
        receiver = addresses[planned.receiver] if planned.receiver < len(addresses) else workload.address(planned.receiver)
        to, value, data = _target(planned, receiver, contract)
        raw = sign(
            key=keys[planned.sender],
            chain_id=workload.chain_id + lane.shard,
            nonce=planned.nonce,
            gas=workload.gas_of(planned.action),
            to=to,
            value=value,
            data=data,
        )
        hashes.append(keccak256(raw))
        calls.append(encode_send(len(hashes), raw))
        if len(calls) == batch_size:
            batches.append(encode_batch(calls))
            calls.clear()
    return Signed(hashes, [*batches, encode_batch(calls)] if calls else batches)


def _target(planned: Planned, receiver: bytes, contract: bytes) -> tuple[bytes, int, bytes]:
    """Return the receiver, value and call data of a planned transaction."""
    if planned.action is Action.TRANSFER:
        return receiver, VALUE_WEI, b""
    if planned.action is Action.ERC20:
        return contract, 0, token_transfer(receiver, TOKEN_UNITS)
    if planned.action is Action.SWAP:
        return contract, 0, swap_call(planned.sender, planned.nonce)
    return OUTBOX, VALUE_WEI, OUTBOX_CONTRACT.encode_call("transfer", planned.to_shard, receiver)


def sign(key: coincurve.PrivateKey, chain_id: int, nonce: int, gas: int, to: bytes, value: int, data: bytes) -> bytes:
    """Return a signed EIP-1559 transaction."""
    return encode_signed(key, chain_id=chain_id, nonce=nonce, fee=MAX_FEE_WEI, tip=TIP_WEI, gas=gas, to=to, value=value, data=data)


def contract_address(workload: Workload) -> bytes:
    """Return the address of the token or trader contract that the workload calls. The address is the same on every shard."""
    return creation_address(address_of(workload.key(workload.senders)), 0)


def token_transfer(receiver: bytes, units: int) -> bytes:
    """Return the call data of an ERC-20 transfer."""
    return _TRANSFER_SELECTOR + receiver.rjust(32, b"\0") + units.to_bytes(32, "big")


def encode_batch(calls: list[bytes]) -> bytes:
    """Return the JSON-RPC request that holds these encoded calls."""
    return b"[%s]" % b",".join(calls)


def encode_send(number: int, raw: bytes) -> bytes:
    """Return the JSON-RPC call with the id `number` that sends a signed transaction."""
    return b'{"jsonrpc":"2.0","id":%d,"method":"eth_sendRawTransaction","params":["0x%s"]}' % (number, raw.hex().encode())
