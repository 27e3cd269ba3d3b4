"""The accounts that stand for the traffic's addresses on the simulated chains, and their signed transactions."""

from __future__ import annotations

from collections import Counter

from coincurve import PrivateKey

from primitives.genesis import GenesisAccount
from primitives.hashing import keccak256, sha256
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.transactions.encoding import encode_signed
from shard.transactions.model import TRANSACTION_GAS
from shardnet.simulator.traffic.plan import CROSSING_GAS_LIMIT, Plan

TIP_WEI = 10**9


def amount_of(row: int) -> int:
    """Return the wei that a row of the traffic transfers. The amount identifies the row in a message."""
    return row + 1


def row_of(amount: int) -> int:
    """Return the row that transfers this many wei."""
    return amount - 1


class Accounts:
    """Gives each sender a key, and funds it on its home shard only."""

    def __init__(self, plan: Plan) -> None:
        self._plan = plan
        self._parameters = plan.parameters()
        self.nonces: list[int] = []
        """The nonce of each row."""
        self.funds: Counter[bytes] = Counter()
        """The wei that each sender of the traffic starts with."""
        sent: Counter[bytes] = Counter()
        for row, (sender, _) in enumerate(plan.traffic.transfers):
            self.nonces.append(sent[sender])
            sent[sender] += 1
            self.funds[sender] += amount_of(row) + CROSSING_GAS_LIMIT * plan.max_fee_wei
        self._keys = {sender: PrivateKey(sha256(b"shardnet.replayed-sender" + sender)) for sender in sent}
        self._senders = {sender: keccak256(key.public_key.format(compressed=False)[1:])[12:] for sender, key in self._keys.items()}

    def on_chain(self, address: bytes) -> bytes:
        """Return the account for an address of the traffic. It is never a precompile or a system contract."""
        return self._senders.get(address) or sha256(b"shardnet.replayed-receiver" + address)[:20]

    def at_genesis(self) -> tuple[GenesisAccount, ...]:
        home = self._plan.home
        return tuple(GenesisAccount(address=self.on_chain(each), balance=wei, shards=(home(each),)) for each, wei in self.funds.items())

    def sign(self, row: int) -> bytes:
        """Return a row's transaction: a plain transfer if both homes agree, and otherwise a call of Outbox."""
        plan = self._plan
        sender, receiver = plan.traffic.transfers[row]
        source = plan.home(sender)
        destination = plan.home(receiver)
        is_local = source == destination
        return encode_signed(
            self._keys[sender],
            chain_id=self._parameters.chain_id(source),
            nonce=self.nonces[row],
            fee=plan.max_fee_wei,
            tip=min(TIP_WEI, plan.max_fee_wei),
            gas=TRANSACTION_GAS if is_local else CROSSING_GAS_LIMIT,
            to=self.on_chain(receiver) if is_local else OUTBOX,
            value=amount_of(row),
            data=b"" if is_local else OUTBOX_CONTRACT.encode_call("transfer", destination, self.on_chain(receiver)),
        )
