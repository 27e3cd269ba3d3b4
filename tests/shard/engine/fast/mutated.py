"""Transactions of every type, many of them invalid. Both engines and both decoders must reject the same ones in the same way."""

import random

import rlp

from primitives.hashing import keccak256
from shard.engine.interface import BlockExecution
from shard.transactions import check_stateless, decode_transaction, recover_sender
from shard.transactions.decoding import decode_any
from shard.transactions.model import SECP256K1_ORDER
from tests.shard.engine.support import GWEI, RICH, Shard, address, key
from tests.shard.transactions.mutations import KINDS, encode, integer, mutate, sign, verdict

FEES = ((1, 3), (0, 3), (0, 1), (1, 1), (3, 3)), ((0, 0), (4, 3), (2**256, 2**256))
"""Tips and maximum fees in gwei, right and wrong ones; the base fee is one gwei."""
GASES = (21_000, 60_000, 200_000, 204_599, 204_600, 500_000), (11_999, 14_999, 20_999, 2**40, 2**64 - 1)
VALUES = (0, 1, 10**15), (RICH, 2 * RICH)
WRONG = 0.07
"""How often a field is wrong."""


class Mutator:
    """Writes signed transactions for one shard."""

    def __init__(self, chance: random.Random, shard: Shard, places: tuple[bytes, ...]) -> None:
        self.chance, self.places = chance, places
        parameters = shard.parameters
        self.chain_id = parameters.chain_id(shard.shard)
        self.rules = {
            "chain_id": self.chain_id,
            "chain_id_base": parameters.chain_id_base,
            "shard_count": parameters.shard_count,
            "block_gas_limit": parameters.gas_limit,
        }

    def _one(self, choices: tuple[tuple, tuple]) -> object:
        return self.chance.choice(choices[self.chance.random() < WRONG])

    def write(self, sender: int, next_nonce: int) -> bytes:
        """Return the signed bytes of one transaction."""
        chance = self.chance
        kind = chance.choice(KINDS)
        tip, fee = (amount * GWEI for amount in self._one(FEES))
        nonce = max(0, next_nonce + self._one(((0,), (-1, 1))))
        to = chance.choice((*self.places, address(2), b"\xef" * 20, b""))
        fees = [integer(tip), integer(fee)] if kind > 1 else [integer(fee)]
        data = chance.randbytes(chance.choice((0, 0, 4, 70)))
        fields = [integer(nonce), *fees, integer(self._one(GASES)), to, integer(self._one(VALUES)), data]
        chain_id = self.chain_id + (chance.random() < 0.05)
        if kind:
            fields = [integer(chain_id), *fields, self._access_list()]
        if kind == 4:
            fields.append([self._authorization() for _ in range(chance.randrange(3))])
        signed = sign(key(sender), kind, chain_id, fields)
        change = chance.random()
        if change < WRONG:
            # The same signature with the high value of s.
            signed[-1] = integer(SECP256K1_ORDER - int.from_bytes(signed[-1], "big"))
            signed[-3] = integer(int.from_bytes(signed[-3], "big") ^ 1)
        return mutate(chance, kind, signed) if change > 0.85 else encode(kind, signed)

    def _access_list(self) -> list:
        chance = self.chance
        if chance.random() < 0.8:
            return []
        return [[chance.choice(self.places), [bytes(31) + bytes([chance.randrange(4)])] * chance.randrange(3)] for _ in range(2)]

    def _authorization(self) -> list:
        chance = self.chance
        chain_id, nonce = chance.choice((0, self.chain_id, 7)), chance.choice((0, 0, 1))
        fields = [integer(chain_id), chance.choice((*self.places, bytes(20))), integer(nonce)]
        signature = key(chance.randrange(5)).sign_recoverable(keccak256(b"\5" + rlp.encode(fields)), hasher=None)
        parity = signature[64] + (chance.random() < 0.1)
        return [*fields, integer(parity), integer(int.from_bytes(signature[:32], "big")), integer(int.from_bytes(signature[32:64], "big"))]

    def compare(self, raw: bytes, blocks: list[BlockExecution], meter: object) -> bool:
        """Assert that both decoders and both engines agree on a transaction. Return whether it was included."""
        transaction = verdict(decode_transaction, raw)
        assert transaction == verdict(decode_any, raw), raw.hex()
        if isinstance(transaction, tuple):
            return False
        sender = verdict(recover_sender, transaction)
        if isinstance(sender, tuple) or verdict(lambda: check_stateless(transaction, **self.rules)) is not None:
            return False
        if self.chance.random() < 0.05:
            sender = self.chance.choice(self.places)
        ours, theirs = (verdict(block.apply, transaction, sender, meter) for block in blocks)
        assert ours == theirs, (transaction, ours, theirs)
        return not isinstance(ours, tuple)
