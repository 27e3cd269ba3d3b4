"""Builders of rank-1 constraints over the scalar field of BLS12-381.

A circuit is a function that takes a builder. `Plain` only computes, `Trace` also records a witness, and `Shape` records the constraints.
A circuit must not branch on values. To audit one, start at its calls to `free` and `free_bits`: only there can the prover choose values.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum, auto
from operator import mul
from typing import Any, TypeAlias

from gmpy2 import invert, mpz

FIELD = 0x73EDA753299D7D483339D80809A1D80553BDA402FFFE5BFEFFFFFFFF00000001
MODULUS = mpz(FIELD)
"""`FIELD` as a GMP integer. Remainders by it are GMP integers too, which multiply several times as fast."""
Wire: TypeAlias = Any
"""A number, or a `Sum` in a `Shape`."""


class Group(Enum):
    """The categories of the circuit's constraints, by what they enforce."""

    BIT = auto()
    """A bit is 0 or 1."""
    PRODUCT = auto()
    """An intermediate value is the product of its factors."""
    QUOTIENT = auto()
    """A sum of curve points follows the addition law."""
    HASH = auto()
    """Each round of Poseidon follows from the one before."""
    KIND = auto()
    """A forced withdrawal is no other kind of operation at the same time."""
    FEE = auto()
    """Only signed operations pay a fee."""
    KEY_ON_CURVE = auto()
    KEY_ORDER = auto()
    """The signer's point does not have a small order."""
    SIGNATURE = auto()
    BALANCE = auto()
    """The sender's balance does not fall below zero."""
    FORCED = auto()
    """A forced withdrawal takes the whole balance."""
    MEMBERSHIP = auto()
    """An account is in the tree, at its index."""
    DIGEST = auto()
    """The prover chose its words before it knew the point of evaluation."""
    EVALUATION = auto()
    """The prover's words are the contract's."""


class Plain:
    """Runs a circuit as ordinary arithmetic, and ignores its constraints."""

    def value(self, wire: Wire) -> Wire:
        """Return the number that a wire carries. Use it only to compute witness values, because it adds no constraint."""
        return wire

    def free(self, value: int) -> Wire:
        """Return a new variable that nothing constrains yet."""
        return value % MODULUS

    def require(self, a: Wire, b: Wire, c: Wire, group: Group | None) -> None:
        """Add the constraint a * b = c."""

    def dot(self, factors: Sequence[int], wires: Sequence[Wire]) -> Wire:
        """Return the sum of the wires, each multiplied by its constant factor. This adds no constraint to the circuit."""
        return sum(map(mul, factors, wires)) % MODULUS

    def times(self, a: Wire, b: Wire, group: Group = Group.PRODUCT) -> Wire:
        """Return a new variable constrained to a * b. Proving is faster if `b` is the operand that contains fewer non-boolean variables."""
        product = self.free(self.value(a) * self.value(b))
        self.require(a, b, product, group)
        return product

    def divide(self, a: Wire, b: Wire, group: Group = Group.QUOTIENT) -> Wire:
        """Return a / b. The caller must rule out 0 / 0, for which the prover could choose any result."""
        divisor = self.value(b) % MODULUS
        quotient = self.free(self.value(a) * invert(divisor, MODULUS) if divisor else 0)
        self.require(b, quotient, a, group)
        return quotient

    def free_bits(self, value: int, count: int) -> list[Wire]:
        """Return new circuit variables that hold the lowest `count` bits of `value`. Each variable is constrained to be 0 or 1."""
        bits = [self.free(value >> place & 1) for place in range(count)]
        for bit in bits:
            self.require(bit, bit, bit, Group.BIT)
        return bits

    def number(self, bits: Sequence[Wire]) -> Wire:
        """Return the number that `bits` encode, least significant bit first."""
        return self.dot([1 << place for place in range(len(bits))], bits)

    def one_hot(self, bits: Sequence[Wire]) -> list[Wire]:
        """Return the one-hot encoding of the number in `bits`: the wire at that index is 1, and all other wires are 0."""
        flags: list[Wire] = [1]
        for bit in bits:
            upper = [self.times(flag, bit) for flag in flags[1:]]
            upper.insert(0, bit - sum(upper))
            flags = [flag - part for flag, part in zip(flags, upper, strict=True)] + upper
        return flags


PLAIN = Plain()


class Trace(Plain):
    """Records a proof's witness: the values of all variables, and of a, b and c in each constraint a * b = c."""

    def __init__(self) -> None:
        self.values: list[Wire] = [mpz(1)]
        self.rows: list[tuple[Wire, Wire, Wire]] = []
        self.groups: list[Group | None] = []
        self.input_count = 0

    def free(self, value: int) -> Wire:
        self.values.append(value % MODULUS)
        return self.values[-1]

    def require(self, a: Wire, b: Wire, c: Wire, group: Group | None) -> None:
        self.rows.append((a, b, c))
        self.groups.append(group)

    def public(self, values: Sequence[int]) -> list[Wire]:
        """Declare the public inputs, before all other variables, and return their wires."""
        assert len(self.values) == 1
        wires = [self.free(value) for value in values]
        self.input_count = len(values)
        # These rows always hold. They make the inputs' polynomials independent, without which Groth16 does not bind the inputs.
        for wire in (1, *wires):
            self.require(wire, 0, 0, None)
        return wires

    def broken(self) -> set[Group]:
        """Return the constraint groups in which at least one constraint is violated."""
        return {group for (a, b, c), group in zip(self.rows, self.groups, strict=True) if group and (a * b - c) % MODULUS}


class Sum:
    """A linear combination of variables. `terms` maps each variable's index to its coefficient."""

    __slots__ = ("terms",)

    def __init__(self, terms: dict[int, int]) -> None:
        self.terms = terms

    def __add__(self, other: Wire) -> Sum:
        return _combine((1, 1), (self, other))

    def __sub__(self, other: Wire) -> Sum:
        return _combine((1, -1), (self, other))

    def __rsub__(self, other: Wire) -> Sum:
        return _combine((-1, 1), (self, other))

    def __mul__(self, factor: int) -> Sum:
        return _combine((int(factor),), (self,))

    __radd__ = __add__
    __rmul__ = __mul__


def _terms(wire: Wire) -> dict[int, int]:
    return wire.terms if isinstance(wire, Sum) else {0: wire} if wire else {}


def _combine(factors: Sequence[int], wires: Sequence[Wire]) -> Sum:
    terms: dict[int, int] = {}
    for factor, wire in zip(factors, wires, strict=True):
        for variable, each in _terms(wire).items():
            terms[variable] = terms.get(variable, 0) + factor * each
    return Sum({variable: reduced for variable, each in terms.items() if (reduced := each % MODULUS)})


class Shape(Trace):
    """Records the circuit's constraints (a * b = c) without computing a witness."""

    def value(self, wire: Wire) -> Wire:
        return 0

    def free(self, value: int) -> Sum:
        self.values.append(0)
        return Sum({len(self.values) - 1: 1})

    def require(self, a: Wire, b: Wire, c: Wire, group: Group | None) -> None:
        super().require(_terms(a), _terms(b), _terms(c), group)

    def dot(self, factors: Sequence[int], wires: Sequence[Wire]) -> Sum:
        return _combine(factors, wires)
