"""Clients of tokens that have the same address on every shard.

`Token` serves `shard/contracts/token.vy` and `shard/contracts/nft.vy`. `OwnToken` serves a user's token on the kit's `ShardERC20Core`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from primitives.errors import UserError
from primitives.hashing import keccak256
from shardnet.client.abis.token_base import SENT_TO, TOKEN_BASE
from shardnet.client.abis.tokens import token_contract
from shardnet.client.api.views import read_numbers
from shardnet.client.format import coins_text, show_coins, show_units
from shardnet.client.logs import HistoryMissing, Topics, read_logs
from shardnet.client.rpc import REVERTED_CODE, CallRefused, Client, ShardClient, suppress_unless_busy
from shardnet.client.sender import BATCH_MAX

ERC721 = bytes.fromhex("80ac58cd")
"""The ERC-165 interface id of ERC-721."""
QUOTED_GAS_MAX = 5_000_000
"""A token may charge for this much gas in its message, and as much in its callback. The bundled NFTs use a tenth of it."""
SEARCHED_BLOCKS_MAX = 100_000
SEARCHED_TRANSFERS_MAX = 1_000
"""A search for unsettled transfers covers this many of an owner's latest transfers per destination, within `SEARCHED_BLOCKS_MAX`."""
_TOKENS_ARRIVED = keccak256(b"shardnet.arrived")
_PUSH1 = 0x60
_PUSH32 = 0x7F
_DECIMALS_MAX = 255
_SHARED_VIEWS = ("balanceOf", "totalSupply", "decimals", "sent", "arrived", "returned")
"""The functions of the standard token that such a token has too, besides those of `TOKEN_BASE`."""

Channel = tuple[int, int]
"""A source shard and a destination shard."""


@dataclass(frozen=True, slots=True)
class Holding:
    """One account's token balance on a shard, with that shard's supply and cross-shard transfer totals. Amounts are in base units."""

    shard: int
    block: int
    balance: int
    supply: int
    sent: tuple[int, ...]
    """Total tokens that this shard has sent, indexed by destination shard. `returned` is the part of that total that was refunded."""
    arrived: tuple[int, ...]
    """Total tokens that this shard has received, indexed by source shard."""
    returned: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class Unsettled:
    """A `sendAndCall` or `sendWithNotice` whose callback has not succeeded yet."""

    id: str
    to_shard: int
    amount: int
    has_arrived: bool | None
    """The outcome if the callback has failed, so that the transfer waits for `settle`. None while the callback is still to come."""


class Token:
    """Client of a deployed ERC-20 or ERC-721 contract. One class serves both, because their common functions have the same names."""

    deploy_command = "token deploy"

    def __init__(self, client: Client, address: str, name: str = "token") -> None:
        from shard.contracts.artefacts import artefact

        self._client = client
        self.address = address
        self.interface = artefact(name)

    def read(self, shard: int, calls: list[tuple[Any, ...]], block: str = "latest") -> list[int]:
        """Call the token's view functions on a shard and return their results. Raise `UserError` if the token is not there."""
        encoded = [self.interface.call(each[0], each[1:]) for each in calls]
        try:
            results = read_numbers(ShardClient(self._client, shard), self.address, encoded, block)
        except CallRefused as error:
            if error.code != REVERTED_CODE:
                raise
            raise UserError(f"the contract at {self.address} on shard {shard} is not a token: check the address") from error
        if results is None:
            raise UserError(f"there is no token at {self.address} on shard {shard} yet: check the address, or wait for the next crosslink")
        return results

    def show(self, units: int) -> str:
        """Format an amount of units as whole tokens."""
        return show_coins(units)

    def units(self, amount: int) -> int:
        """Return the units of an amount that is given in 10^-18 tokens."""
        return amount

    def comparable(self, code: str) -> bytes:
        """Return the part of the token's code, given in hex, that must be equal on all shards."""
        return bytes.fromhex(code[2:])

    def require_same_code(self, shards: list[int]) -> None:
        """Raise `UserError` unless the token has the same code on all `shards`. A tampered copy could mint tokens on the other shards."""
        codes = [ShardClient(self._client, shard).call("eth_getCode", self.address, "latest") for shard in shards]
        for shard, code in zip(shards, codes, strict=True):
            if code == "0x":
                raise UserError(f"there is no token at {self.address} on shard {shard}: check the address, or run `{self.deploy_command}`")
            if self.comparable(code) != self.comparable(codes[0]):
                raise UserError(f"the code at {self.address} is not the same on shards {shards[0]} and {shard}: do not trust this token")

    def quote(self, shard: int, to_shard: int, function: str = "quoteTo") -> int:
        """Return the fee in wei that `function` quotes for the next block.

        Raise UserError if it is more than a message costs: any contract can quote.
        """
        from shard.contracts import OUTBOX, OUTBOX_CONTRACT

        (price,) = self.read(shard, [(function, to_shard)], "pending")
        data = OUTBOX_CONTRACT.encode_call("quoteWithCallback", to_shard, QUOTED_GAS_MAX, QUOTED_GAS_MAX)
        limit = ShardClient(self._client, shard).call("eth_call", {"to": "0x" + OUTBOX.hex(), "data": "0x" + data.hex()}, "pending")
        if price > int(limit, 16):
            problem = f"the contract at {self.address} charges {coins_text(price)} for a transfer, far more than its message costs"
            raise UserError(f"{problem}: check the address, and do not trust this token")
        return price

    def require_sendable(self, shard: int, number: int, holder: str) -> None:
        """Raise UserError unless `holder` may send this NFT from `shard`, as its owner or by approval."""
        query = {"to": self.address, "data": "0x" + self.interface.call("ownerOf", (number,)).hex()}
        try:
            owner = ShardClient(self._client, shard).call("eth_call", query, "latest")
        except CallRefused as error:
            if error.code != REVERTED_CODE:
                raise
            raise UserError(
                f"NFT {number} of {self.address} is not on shard {shard}: check its id, name its shard with --shard, "
                "or wait until it arrives"
            ) from error
        owner = "0x" + owner[-40:]
        if owner == holder.lower():
            return
        approved, for_all = self.read(shard, [("getApproved", number), ("isApprovedForAll", owner, holder)])
        if approved != int(holder, 16) and not for_all:
            nft = f"NFT number {number} on shard {shard}"
            raise UserError(f"{nft} belongs to {owner}, who has not approved {holder} to send it: pass the owner's key with --from")

    def has_code(self, shard: int, block: str = "latest") -> bool:
        return bool(ShardClient(self._client, shard).call("eth_getCode", self.address, block) != "0x")

    def is_nft(self) -> bool:
        """Return whether the contract declares the ERC-721 interface."""
        return self.read(0, [("supportsInterface", ERC721)]) == [1]

    def holding(self, shard: int, shards: int, block: int, account: str) -> Holding:
        """Return an account's balance on a shard at `block`, with that shard's supply and transfer counters."""
        calls: list[tuple[Any, ...]] = [("balanceOf", account), ("totalSupply",)]
        for name in ("sent", "arrived", "returned"):
            calls += [(name, other) for other in range(shards)]
        balance, supply, *counters = self.read(shard, calls, hex(block))
        sent, arrived, returned = (tuple(counters[i * shards : (i + 1) * shards]) for i in range(3))
        return Holding(shard=shard, block=block, balance=balance, supply=supply, sent=sent, arrived=arrived, returned=returned)


class OwnToken(Token):
    """A token with any decimals and a supply that may change. A failed `sendTo` comes back only through `reclaim`."""

    deploy_command = "deploy"

    def __init__(self, client: Client, address: str, shard: int) -> None:
        """Create a client that reads the token's settings on `shard`."""
        from shard.contracts.artefacts import Artefact

        super().__init__(client, address)
        views = [entry for entry in token_contract("token").abi if entry.get("name") in _SHARED_VIEWS]
        self.interface = Artefact(TOKEN_BASE.name, {"abi": [*TOKEN_BASE.abi, *views], "bytecode": ""})
        self._shard = shard

    @cached_property
    def decimals(self) -> int:
        """The number of decimal places of a whole token."""
        (decimals,) = self.read(self._shard, [("decimals",)])
        if decimals > _DECIMALS_MAX:
            raise UserError(f"the contract at {self.address} claims {decimals} decimals, so it is not a token: check the address")
        return decimals

    def show(self, units: int) -> str:
        return show_units(units, self.decimals)

    def units(self, amount: int) -> int:
        units: int
        units, rest = divmod(amount * 10**self.decimals, 10**18)
        if rest:
            raise UserError(f"the token has {self.decimals} decimals, so {show_units(amount, 18)} cannot be sent: round --amount")
        return units

    def is_nft(self) -> bool:
        return False

    def comparable(self, code: str) -> bytes:
        """Return the code without the operands of PUSH32. They hold immutables, such as the chain id in `ERC20Permit`."""
        masked = bytearray.fromhex(code[2:])
        position = 0
        while position < len(masked):
            opcode = masked[position]
            end = min(position + 1 + (opcode - _PUSH1 + 1 if _PUSH1 <= opcode <= _PUSH32 else 0), len(masked))
            if opcode == _PUSH32:
                masked[position + 1 : end] = bytes(end - position - 1)
            position = end
        return bytes(masked)

    def missing(self, owner: str, channels: Collection[Channel], blocks: Mapping[int, int] | None = None) -> dict[Channel, int]:
        """Return the units of `owner`'s `sendTo` that are in flight or have failed, for those of `channels` that have any.

        `blocks` has the height at which to read each shard. The default is its latest block.
        """
        tags = defaultdict(lambda: "latest", {shard: hex(block) for shard, block in (blocks or {}).items()})
        amounts = dict.fromkeys(channels, 0)
        for to_shard in sorted({to_shard for _, to_shard in channels}):
            sources = [source for source, destination in channels if destination == to_shard]
            if self.has_code(to_shard, tags[to_shard]):
                arrived = self.read(to_shard, [("arrivedFrom", source, owner) for source in sources], tags[to_shard])
                amounts |= {(source, to_shard): -amount for source, amount in zip(sources, arrived, strict=True)}
        for shard in sorted({shard for shard, _ in channels}):
            destinations = [destination for source, destination in channels if source == shard]
            totals = self.read(shard, [(name, each, owner) for each in destinations for name in ("sentBy", "returnedTo")], tags[shard])
            for destination, sent, returned in zip(destinations, totals[::2], totals[1::2], strict=True):
                amounts[shard, destination] += sent - returned
        return {channel: amount for channel, amount in amounts.items() if amount}

    def under_way(self, shard: int, to_shard: int) -> int:
        """Return the units of all owners that have left `shard` for `to_shard`, and have neither arrived nor come back."""
        (arrived,) = self.read(to_shard, [("arrived", shard)]) if self.has_code(to_shard) else (0,)
        sent, returned = self.read(shard, [("sent", to_shard), ("returned", to_shard)])
        return sent - arrived - returned

    def is_hooked(self, code: bytes) -> bool:
        """Return whether the contract with this `code` seems to be a receiver of `sendAndCall`, with or without coins."""
        hooks = ("onTokensReceived", "onTokensAndCoinsReceived")
        return any(self.interface.call(hook, (0, self.address, 0, b""))[:4] in code for hook in hooks)

    def unsettled(self, owner: str, shard: int, to_shards: Collection[int], block: int | None = None) -> tuple[list[Unsettled], list[int]]:
        """Return `owner`'s unsettled transfers to `to_shards` at `block` of `shard`, and the destinations whose search was incomplete.

        The transfers to each destination come oldest first.
        """
        from shard.contracts import OUTBOX

        rpc = ShardClient(self._client, shard)
        last = int(rpc.call("eth_blockNumber"), 16) if block is None else block

        def view(address: str, function: str, ids: list[str]) -> list[str]:
            selector = "0x" + keccak256(f"{function}(bytes32)".encode())[:4].hex()
            calls = [("eth_call", ({"to": address, "data": selector + each[2:]}, hex(last))) for each in ids]
            return [result for at in range(0, len(calls), BATCH_MAX) for result in rpc.batch(calls[at : at + BATCH_MAX])]

        searches = {to_shard: self._latest_sent(rpc, owner, to_shard, last) for to_shard in to_shards}
        destinations = {each: to_shard for to_shard, (newest_first, _) in searches.items() for each in reversed(newest_first)}
        ids = list(destinations)
        # The amount is the record's last word.
        records = zip(ids, view(self.address, "unsettled", ids), strict=True)
        amounts = {each: amount for each, record in records if (amount := int(record[2:][-64:] or "0", 16))}
        found = []
        for each, failure in zip(amounts, view("0x" + OUTBOX.hex(), "failedCallback", list(amounts)), strict=True):
            arrival = "0x" + keccak256(bytes.fromhex(each[2:]) + b"\x01" + _TOKENS_ARRIVED).hex()
            found.append(Unsettled(each, destinations[each], amounts[each], failure == arrival if int(failure, 16) else None))
        return found, [to_shard for to_shard, (_, is_complete) in searches.items() if not is_complete]

    def _latest_sent(self, rpc: ShardClient, owner: str, to_shard: int, last: int) -> tuple[list[str], bool]:
        """Return the message ids of `owner`'s latest transfers up to block `last`, newest first, and whether that is all."""
        topics: Topics = [SENT_TO, None, f"0x{to_shard:064x}", f"0x{int(owner, 16):064x}"]
        first = last + 1 - SEARCHED_BLOCKS_MAX
        sent: list[str] = []
        try:
            for log in read_logs(rpc, self.address, topics, first, last, newest_first=True):
                if len(sent) == SEARCHED_TRANSFERS_MAX:
                    return sent, False
                sent.append(log["topics"][1])
        except HistoryMissing:
            return sent, False
        return sent, first <= 0


def open_token(client: Client, address: str, shard: int) -> Token:
    """Return the client that fits the contract on `shard`: an `OwnToken`, or else that of the standard tokens."""
    own = OwnToken(client, address, shard)
    # The zero address never sends, so a contract that returns one value to every call is not mistaken for such a token.
    query = {"to": address, "data": "0x" + own.interface.call("sentBy", (0, "0x" + "00" * 20)).hex()}
    # The standard client's own requests report any lasting cause other than a missing function.
    with suppress_unless_busy():
        if ShardClient(client, shard).call("eth_call", query, "latest") == "0x" + "00" * 32:
            return own
    return Token(client, address)


def in_flight(holdings: list[Holding]) -> dict[Channel, int]:
    """Return the tokens in transit between shards, as {(source, destination): amount}. Refunds on their way back are included."""
    amounts = {}
    for a in holdings:
        for b in holdings:
            amount = a.sent[b.shard] - b.arrived[a.shard] - a.returned[b.shard]
            if amount:
                amounts[a.shard, b.shard] = amount
    return amounts
