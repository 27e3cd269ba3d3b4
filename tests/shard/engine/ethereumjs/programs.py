"""Random blocks for the comparison with ethereumjs, with the contracts of `make differential` and transactions of every type."""

import random

import rlp

from primitives.forks import AMSTERDAM, TRANSACTION_GAS_CAP
from primitives.hashing import keccak256
from shard.engine.state.account import DELEGATION_PREFIX
from shard.transactions import decode_transaction
from shard.transactions.rlp import creation_address
from tests.shard.engine.ethereumjs.comparison import Case
from tests.shard.engine.fast.account_programs import CONTRACTS, INIT_CODES, UNDOER, AccountWriter
from tests.shard.engine.fast.random_bytes import random_code
from tests.shard.engine.fast.random_programs import Writer
from tests.shard.engine.fast.state_gas_programs import StateGasWriter, state_gas_contracts
from tests.shard.engine.fast.structured_programs import StructuredWriter
from tests.shard.engine.support import COINBASE, RICH, address, key
from tests.shard.transactions.mutations import encode, integer, sign

CHAIN_ID = 1
DELEGATING = b"\xd1" * 20
SENDERS, AUTHORITIES = 4, 7
"""The first test accounts send one transaction each, so that every nonce is known. The later ones only sign authorizations."""
PRECOMPILES = tuple(number.to_bytes(20) for number in (1, 2, 3, 4, 9, 0x100))
WITHOUT_CODE = (*PRECOMPILES, *(bytes([0xE0 + i]) * 20 for i in range(6)), COINBASE)
PLACES = (*CONTRACTS * 5, DELEGATING, *WITHOUT_CODE, *map(address, range(AUTHORITIES)))
KINDS = ("state gas", "state gas", "state gas", "accounts", "accounts", "instructions", "bytes", "structured")


class _BlockWriter:
    def __init__(self, chance: random.Random) -> None:
        self.chance, self.kind = chance, chance.choice(KINDS)
        self.accounts = AccountWriter(chance, PLACES)
        self.nonces = [0] * AUTHORITIES

    def _codes(self) -> dict[bytes, bytes]:
        chance = self.chance
        if self.kind == "state gas":
            return state_gas_contracts(chance, CONTRACTS, WITHOUT_CODE)
        if self.kind == "accounts":
            codes = {place: self.accounts.contract(place) for place in CONTRACTS} | {UNDOER: self.accounts.undoer()}
            return codes | {place: self.accounts.init_code(index) for index, place in enumerate(INIT_CODES)}
        if self.kind == "structured":
            return {place: StructuredWriter(chance, CONTRACTS[i + 1 :] + PRECOMPILES).write() for i, place in enumerate(CONTRACTS)}
        return {place: self._init_code() for place in CONTRACTS}

    def _init_code(self) -> bytes:
        if self.kind == "state gas":
            return StateGasWriter(self.chance, CONTRACTS, WITHOUT_CODE).write()
        if self.kind == "accounts":
            return self.accounts.init_code(len(INIT_CODES))
        return random_code(self.chance, PLACES) if self.kind == "bytes" else Writer(self.chance, PLACES, AMSTERDAM).write()

    def pre(self) -> dict:
        """Return the accounts. None is empty, because Ethereum has had no such account since the merge (EIP-7523)."""
        chance, pre = self.chance, {}

        def add(place: bytes, balance: int, nonce: int = 0, code: bytes = b"", storage: dict | None = None) -> None:
            pre[f"0x{place.hex()}"] = {"balance": hex(balance), "nonce": hex(nonce), "code": f"0x{code.hex()}", "storage": storage or {}}

        for place, code in (self._codes() | {DELEGATING: self._delegation()}).items():
            storage = {hex(chance.randrange(3)): "0x1"} if chance.random() < 0.5 else {}
            add(place, chance.choice((0, 1, 100, 100)), 2**64 - 1 if chance.random() < 0.02 else 1, code, storage)
        for index in range(AUTHORITIES - 2):
            add(address(index), RICH, code=self._delegation() if chance.random() < 0.15 else b"")
        for place in (*(creation_address(each, 1) for each in CONTRACTS), *(creation_address(address(i), 0) for i in range(SENDERS))):
            if chance.random() < 0.15:
                add(place, 5, int(chance.random() < 0.3), storage={"0x1": "0x2"} if chance.random() < 0.2 else {})
        return pre

    def _delegation(self) -> bytes:
        return DELEGATION_PREFIX + self.chance.choice(PLACES)

    def _authorization(self) -> list:
        chance, signer = self.chance, self.chance.randrange(AUTHORITIES) if self.chance.random() < 0.6 else AUTHORITIES - 1
        chain_id, nonce = chance.choice((0, *[CHAIN_ID] * 8, 7)), self.nonces[signer] + (chance.random() < 0.1)
        # If the transaction cannot pay for this, the signer's later transactions are rejected.
        self.nonces[signer] += chain_id != 7 and nonce == self.nonces[signer]
        fields = [integer(chain_id), chance.choice((*CONTRACTS, chance.choice(PLACES), bytes(20), bytes(20))), integer(nonce)]
        signature = key(signer).sign_recoverable(keccak256(b"\5" + rlp.encode(fields)), hasher=None)
        return [*fields, integer(signature[64]), integer(int.from_bytes(signature[:32])), integer(int.from_bytes(signature[32:64]))]

    def _gas(self, least: int) -> int:
        chance = self.chance
        if chance.random() < 0.3:
            return TRANSACTION_GAS_CAP + chance.choice((1, chance.randrange(400_000), chance.randrange(400_000), 10**7, 11 * 10**7))
        if chance.random() < 0.02:
            return chance.choice((least - 1, 2**32 - 1, 2**32))
        return least + chance.choice((0, *(chance.randrange(most) for most in (30_000, 300_000, 600_000, 10**6, 2 * 10**6, 4 * 10**6))))

    def transaction(self, sender: int) -> tuple[bytes, bytes]:
        """Return a signed transaction and its sender."""
        chance, kind, nonce = self.chance, self.chance.choice((0, 1, 2, 2, 2, 4, 4)), self.nonces[sender]
        self.nonces[sender] += 1
        to = chance.choice((CONTRACTS[0], CONTRACTS[0], chance.choice(PLACES), chance.choice(PLACES), b"" if kind != 4 else address(6)))
        sizes = (128,) if self.kind == "structured" else (0, 1, 1, 2, 40, 300)
        data = chance.randbytes(chance.choice(sizes)) if to else self._init_code()
        listed = [[place, [chance.randrange(3).to_bytes(32)] * chance.randrange(3)] for place in chance.sample(PLACES, 3)]
        lists = [listed if chance.random() < 0.3 else []] if kind else []
        if kind == 4:
            lists.append([self._authorization() for _ in range(chance.randint(1, 4))])
        head = [integer(CHAIN_ID)] * bool(kind) + [integer(nonce)] + [integer(chance.randrange(3))] * (kind > 1) + [integer(8)]
        tail = [to, integer(chance.choice((0, 9))), data, *lists]

        def signed(gas: int) -> bytes:
            return encode(kind, sign(key(sender), kind, CHAIN_ID, [*head, integer(gas), *tail]))

        least = max(decode_transaction(signed(0)).intrinsic_gas_at(AMSTERDAM.prices, address(sender)))
        return signed(self._gas(least)), address(sender)


def random_case(seed: int) -> Case:
    """Return a block with a few transactions. Sometimes the block is too small for the later ones."""
    chance = random.Random(seed)
    writer = _BlockWriter(chance)
    env = {
        "currentCoinbase": f"0x{COINBASE.hex()}",
        "currentGasLimit": hex(chance.choice((3 * 10**6, 18 * 10**6, *[2**33] * 6))),
        "currentNumber": hex(chance.choice((1, 33))),
        "currentTimestamp": "0x3e8",
        "currentRandom": f"0x{chance.randbytes(32).hex()}",
        "currentBaseFee": "0x7",
    }
    return Case(f"seed {seed} ({writer.kind})", writer.pre(), env, CHAIN_ID, [writer.transaction(sender) for sender in range(SENDERS)])
