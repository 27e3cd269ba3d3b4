"""The faucet's access to a shard that only peers run (docs/contributing/decisions/faucet.md#shards-of-other-nodes).

It uses ordinary forwarded calls. A peer that has seen a transfer can have it mined, whatever it responds. So no response makes the faucet
sign a grant again: that needs a finalized block (`node.rpc.grants.final_blocks`).
"""

from __future__ import annotations

from contextlib import suppress
from typing import Annotated, Any

import msgspec

from node.backend.interface import NetworkBackend, RpcObserver
from node.backend.values import CrosslinkView
from node.executors.requests.reads import Header
from node.rpc.errors import PRUNED, SERVER, PeerBusy, Rejected, RpcError, Unhosted, is_for_reason, is_rejection
from node.rpc.forwarding.shown import SEND
from node.rpc.grants.access import CHECK_BALANCE, Fate, LostTrackError, Transfer, Waiting
from node.rpc.grants.final_blocks import FinalBlocks, invalid_response, read_from_peer
from node.rpc.grants.polling import PolledNonces
from node.rpc.grants.transfers import NONCE_TAKEN
from node.rpc.limits import FAUCET_PROOF_BLOCKS_MAX, FAUCET_WINDOW_SECONDS
from node.rpc.nesting import decode_result
from node.rpc.params.forms import data
from node.rpc.remote_shards import UNDECODABLE, RemoteShards
from primitives.dev_accounts import GRANT_WEI
from primitives.errors import InvalidEncoding
from primitives.headers import ShardHeader
from shard.pool import DropReason

_Quantity = Annotated[str, msgspec.Meta(pattern=r"\A0x[0-9a-f]{1,64}\Z")]
_Nonce = Annotated[str, msgspec.Meta(pattern=r"\A0x[0-9a-f]{1,16}\Z")]
_MAY_BE_MINED = (
    f"a peer has seen the transfer: a repeated request resumes the same grant only at this node and within {FAUCET_WINDOW_SECONDS:g} s, "
    "so otherwise check the balance first"
)
_DROP_REASONS = {reason.value: reason for reason in DropReason}


class _Pooled(msgspec.Struct, rename="camel"):
    nonce: _Nonce
    value: _Quantity
    gas_price: _Quantity
    """The fee cap, as long as the transaction is pooled."""
    max_priority_fee_per_gas: _Quantity | None = None

    def parsed(self) -> Waiting:
        fee_cap = int(self.gas_price, 16)
        tip = int(self.max_priority_fee_per_gas or self.gas_price, 16)
        return Waiting(int(self.nonce, 16), int(self.value, 16), fee_cap, min(tip, fee_cap))


class _Pool(msgspec.Struct):
    pending: dict[str, _Pooled]


class _Receipt(msgspec.Struct):
    status: _Quantity


class _Dropped(msgspec.Struct):
    reason: str


class RemoteShard:
    """A `node.rpc.grants.access.FaucetShard` that asks peers. The height and the base fee come from this node's own beacon chain."""

    is_remote = True

    def __init__(self, peers: RemoteShards, backend: NetworkBackend, number: int, payer: bytes, observe: RpcObserver) -> None:
        self._peers = peers
        self._backend = backend
        self._number = number
        self._payer = data(payer)
        self._observe = observe
        self._final_blocks = FinalBlocks(peers, number, payer)
        self._polled_nonces = PolledNonces(self._nonce)

    def _crosslink(self) -> CrosslinkView:
        return self._backend.beacon_head().crosslinks[self._number]

    def height(self) -> int:
        return self._crosslink().block.number

    def base_fee(self) -> int:
        return self._crosslink().base_fee

    def is_head_older(self, age_ms: int) -> bool:
        return False

    def is_uncontested(self, transfer: Transfer) -> bool:
        return True  # No call reports the rivals that a peer's pool has rejected.

    async def latest_header(self) -> ShardHeader:
        try:
            return ShardHeader.decode(await read_from_peer(self._peers, self._number, Header("latest")))
        except InvalidEncoding as error:
            raise invalid_response(self._number) from error

    async def balance(self) -> int:
        return int(await self._read(_Quantity, "eth_getBalance", self._payer, "latest"), 16)

    async def pending_nonce(self) -> int:
        return await self._nonce("pending")

    async def waiting(self) -> list[Waiting]:
        pool: _Pool = await self._read(_Pool, "txpool_contentFrom", self._payer)
        return sorted(each.parsed() for each in pool.pending.values())

    async def has_code(self, address: bytes) -> bool:
        return bool(await self._read(str, "eth_getCode", data(address), "latest") != "0x")

    async def simulate(self, recipient: bytes, gas: int, tip: int) -> str | None:
        price = 2 * self.base_fee() + tip  # The base fee may have risen since the crosslink.
        call = {"from": self._payer, "to": data(recipient), "gas": hex(gas), "gasPrice": hex(price), "value": hex(GRANT_WEI)}
        (outcome,) = await self._peers.call(self._number, "eth_call", [[call, "pending"]])
        return outcome.message if isinstance(outcome, RpcError) and not is_rejection(outcome.message) else None

    async def submit(self, raw: bytes) -> None:
        """Forward a transfer. Raise `Rejected` if a peer rejects it, unless for its nonce. Blocks decide all other outcomes."""
        with suppress(PeerBusy, Unhosted):
            (outcome,) = await self._peers.call(self._number, SEND, [[data(raw)]])
            if isinstance(outcome, RpcError) and not any(is_for_reason(outcome.message, reason) for reason in NONCE_TAKEN):
                raise Rejected(SERVER, outcome.message, advice=_MAY_BE_MINED)

    async def is_pooled(self, transfer: Transfer) -> bool:
        return await self._read(str | None, "debug_getRawTransaction", data(transfer.hash)) is not None

    async def is_pending(self, transfer: Transfer) -> bool:
        return await self.fate(transfer) in (Fate.OPEN, Fate.DOUBTFUL)

    async def drop_reason(self, transfer: Transfer) -> DropReason | None:
        dropped: _Dropped | None = await self._read(_Dropped | None, "shard_getDroppedTransaction", data(transfer.hash))
        return None if dropped is None else _DROP_REASONS.get(dropped.reason)

    async def fate(self, transfer: Transfer, *, is_polling: bool = False) -> Fate:
        nonce_at = self._polled_nonces.read if is_polling else self._nonce
        if await nonce_at("latest") <= transfer.nonce:
            return Fate.OPEN
        with suppress(PeerBusy):  # The search for an unknown hash fails if any peer is busy.
            receipt: _Receipt | None = await self._read(_Receipt | None, "eth_getTransactionReceipt", data(transfer.hash))
            if receipt is not None:
                return Fate.PAID if int(receipt.status, 16) else Fate.FAILED
        finalized = self._crosslink().block
        if await nonce_at(hex(finalized.number)) <= transfer.nonce:
            return Fate.DOUBTFUL
        if (mined := await self._final_blocks.find(transfer.nonce, finalized)) is not None:
            return Fate.PAID if mined == transfer.hash else Fate.LOST
        if finalized.number > transfer.height + FAUCET_PROOF_BLOCKS_MAX:
            self._observe.limit_hit("faucet_proof_blocks_max")
            raise LostTrackError("the faucet cannot find out whether its transfer was mined", CHECK_BALANCE)
        return Fate.DOUBTFUL

    async def _nonce(self, block: str) -> int:
        return int(await self._read(_Nonce, "eth_getTransactionCount", self._payer, block), 16)

    async def _read(self, kind: object, name: str, *arguments: object) -> Any:
        """Return a peer's result as type `kind`. Raise `PeerBusy` for an error or a malformed result, because a later call may succeed."""
        (result,) = await self._peers.call(self._number, name, [arguments])
        if isinstance(result, RpcError) and result.code == PRUNED:  # Pruned peers respond in this way to an unknown hash.
            result = msgspec.Raw(b"null")
        if isinstance(result, msgspec.Raw):
            with suppress(*UNDECODABLE):
                return decode_result(result, kind)
        raise invalid_response(self._number)
