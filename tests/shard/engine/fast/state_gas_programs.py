"""Random contracts that pay and refill state gas (EIP-8037) across frames, and that log how much gas they have after each step.

They share two slots, mostly through DELEGATECALL, so one frame often clears the slot that another has paid for. They have no loops.
"""

import random

from primitives.evm.opcodes import Op
from tests.shard.engine.fast.random_bytes import push

_ENDINGS = (*[b""] * 8, *[bytes((Op.PUSH0, Op.PUSH0, Op.REVERT))] * 3, bytes([Op.INVALID]))
_LOG_GAS = bytes((Op.GAS, Op.PUSH0, Op.PUSH0, Op.LOG0 + 1))
_STATE_PRICES = (0, 97_920, 183_600, 97_920 + 183_600)


class StateGasWriter:
    """Writes contracts that call `callees`, and that send coins to `places`."""

    def __init__(self, chance: random.Random, callees: tuple[bytes, ...], places: tuple[bytes, ...]) -> None:
        self.chance, self.callees, self.places = chance, callees, places

    def write(self, depth: int = 2) -> bytes:
        """Return a contract. It nests creations `depth` deep."""
        chance = self.chance
        actions = [self._store] * 4 + [self._pay] + [self._call] * 4 * bool(self.callees)
        actions += [lambda: self._create(depth - 1)] * bool(depth)
        code = b"".join(chance.choice(actions)() + _LOG_GAS * (chance.random() < 0.7) for _ in range(chance.randint(1, 2 + 2 * depth)))
        if chance.random() < 0.15:
            return code + chance.choice((bytes([Op.ADDRESS]), push(chance.choice(self.places)))) + bytes([Op.SELFDESTRUCT])
        size = chance.choice((0, 1, 33, 200) if chance.random() < 0.9 else (24_577, 65_536, 65_537))
        returning = push(size) + bytes((Op.MSIZE, Op.RETURN))
        return code + (chance.choice(_ENDINGS) or returning)

    def _gas(self) -> bytes:
        near_a_price = self.chance.choice(_STATE_PRICES) + self.chance.randrange(40_000)
        return self.chance.choice((bytes([Op.GAS]), bytes([Op.GAS]), push(near_a_price), push(1_000_000)))

    def _value(self) -> bytes:
        return push(self.chance.choice((0, 1, 1, 1, 2**100)))

    def _store(self, values: tuple[int, ...] = (0, 0, 0, 1, 2)) -> bytes:
        return push(self.chance.choice(values)) + push(self.chance.randrange(2)) + bytes([Op.SSTORE])

    def _call(self) -> bytes:
        opcode = self.chance.choice((Op.DELEGATECALL,) * 4 + (Op.CALLCODE, Op.CALL, Op.CALL))
        value = b"" if opcode == Op.DELEGATECALL else self._value()
        call = push(0) * 4 + value + push(self.chance.choice(self.callees)) + self._gas() + bytes([opcode])
        return self._store((1,)) * (self.chance.random() < 0.5) + call

    def _pay(self) -> bytes:
        gas = self.chance.choice((push(0), self._gas()))
        return push(0) * 4 + self._value() + push(self.chance.choice(self.places)) + gas + bytes([Op.CALL])

    def _create(self, depth: int) -> bytes:
        init, opcode = self.write(depth), self.chance.choice((Op.CREATE, Op.CREATE2))
        stored = b"".join(push(init[at : at + 32].ljust(32, b"\0")) + push(at) + bytes([Op.MSTORE]) for at in range(0, len(init), 32))
        creation = push(0) * (opcode == Op.CREATE2) + push(len(init)) + push(0) + self._value() + bytes([opcode])
        return stored + creation * self.chance.choice((1, 1, 2))


def state_gas_contracts(chance: random.Random, contracts: tuple[bytes, ...], places: tuple[bytes, ...]) -> dict[bytes, bytes]:
    """Return the code of each contract. It calls only the later ones, and `places` must have no code that calls back."""
    return {place: StateGasWriter(chance, contracts[index + 1 :], places).write() for index, place in enumerate(contracts)}
