"""Prepares a rollup batch for the prover, and computes the public inputs of the batch's proof.

Public inputs cost gas, so the batch's data is not passed in full. It is treated as a polynomial and evaluated at one point. Only three
inputs are then needed: the data's hash, the point, and the polynomial's value at that point.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import reduce
from typing import NamedTuple

from primitives.hashing import keccak256
from shardnet.apps.zk.rules.constraints import FIELD, PLAIN, Plain, Wire
from shardnet.apps.zk.rules.operations import Operation
from shardnet.apps.zk.rules.poseidon import RATE, poseidon
from shardnet.apps.zk.rules.tree import DATA_TAG, Opening


class Step(NamedTuple):
    """One operation of a batch, with Merkle proofs of the sender and receiver accounts that it is about to update."""

    operation: Operation
    sender: Opening
    receiver: Opening


class Inputs(NamedTuple):
    """The public inputs of a proof."""

    digest: int
    point: int
    result: int


class Batch(NamedTuple):
    """A batch of rollup operations, with the data needed to prove it: Merkle paths, and the account tree's old and new root."""

    rollup: int
    before: int
    after: int
    tops: list[int]  # the old tree's nodes at depth `TOP_LEVELS`
    steps: list[Step]
    version: int  # of the circuit

    @property
    def words(self) -> list[int]:
        return [step.operation.word for step in self.steps]

    @property
    def statement(self) -> list[int]:
        """The batch's public data, which the proof covers: rollup id, old and new state roots, and operations with their keys."""
        return [self.rollup, self.before, self.after, *(each for step in self.steps for each in (step.operation.word, step.operation.key))]

    def inputs(self) -> Inputs:
        return public_inputs(self.statement, int(hash_statement(PLAIN, self.statement)))


def hash_statement(c: Plain, statement: Sequence[Wire]) -> Wire:
    """Return the Poseidon hash of a batch's public data. The data has a fixed length, so padding it with zeros causes no collisions."""
    digest: Wire = DATA_TAG
    for at in range(0, len(statement), RATE):
        digest = poseidon(digest, statement[at : at + RATE], c)
    return digest


def evaluate(c: Plain, statement: Sequence[Wire], point: Wire) -> Wire:
    """Treat `statement` as a polynomial's coefficients, highest degree first. Return the polynomial's value at `point`."""
    return reduce(lambda total, each: c.times(total, point) + each, statement)


def public_inputs(statement: Sequence[int], digest: int) -> Inputs:
    """Compute a proof's public inputs from a batch's data and hash, in the same way as the rollup contract."""
    encoded = b"".join(each.to_bytes(32) for each in (digest, 64, len(statement), *statement))  # the ABI's (uint256, uint256[])
    point = int.from_bytes(keccak256(encoded)) % FIELD
    return Inputs(digest, point, int(evaluate(PLAIN, statement, point)) % FIELD)
