"""The rollup's circuit. It proves that a batch's operations turn the old root of the account tree into the new one."""

from __future__ import annotations

from collections.abc import Sequence

from shardnet.apps.zk.rules.batch import Batch, Step, evaluate, hash_statement
from shardnet.apps.zk.rules.constraints import FIELD, Group, Plain, Shape, Trace, Wire
from shardnet.apps.zk.rules.ledger import Ledger
from shardnet.apps.zk.rules.operations import AMOUNT_BITS, LAYOUT, WORD_BITS
from shardnet.apps.zk.rules.poseidon import RATE, poseidon
from shardnet.apps.zk.rules.schnorr import require_signature
from shardnet.apps.zk.rules.tree import LEAF_TAG, LEVELS, NODE_TAG, TOP_LEVELS
from shardnet.apps.zk.rules.versions import CIRCUIT_VERSION, VOIDED_NONCES

_LOWER_LEVELS = LEVELS - TOP_LEVELS


def _root(c: Plain, nodes: list[Wire]) -> Wire:
    while len(nodes) > 1:
        nodes = [poseidon(NODE_TAG, nodes[at : at + RATE], c) for at in range(0, len(nodes), RATE)]
    return nodes[0]


def _replace(c: Plain, nodes: list[Wire], place: list[Wire], old: Wire, new: Wire) -> list[Wire]:
    """Return `nodes` with the entry at index `place` (given as bits) replaced by `new`. Constrain the replaced entry to equal `old`."""
    flags = c.one_hot(place)
    for node, flag in zip(nodes, flags, strict=True):
        c.require(node - old, flag, 0, Group.MEMBERSHIP)
    return [node + c.times(new - old, flag) for node, flag in zip(nodes, flags, strict=True)]


def _update(c: Plain, tops: list[Wire], index: list[Wire], path: list[list[int]], old: Sequence[Wire], new: Sequence[Wire]) -> list[Wire]:
    """Constrain the account at `index` to change from `old` to `new`. `tops` is one upper level of the Merkle tree; return it updated."""
    before = poseidon(LEAF_TAG, old, c)
    after = poseidon(LEAF_TAG, new, c)
    for level in range(_LOWER_LEVELS):
        children = [c.free(each) for each in path[level]]
        changed = _replace(c, children, index[2 * level : 2 * level + 2], before, after)
        before = poseidon(NODE_TAG, children, c)
        after = poseidon(NODE_TAG, changed, c)
    return _replace(c, tops, index[2 * _LOWER_LEVELS :], before, after)


def _slot(c: Plain, rollup: Wire, tops: list[Wire], step: Step, version: int) -> tuple[list[Wire], Wire, Wire]:
    """Constrain one operation of a batch. Return (`tops` as updated by `_update`, the encoded operation, a deposit's public key)."""
    operation = step.operation
    fields = [c.free_bits(value, size) for value, (_, size) in zip(operation.published, LAYOUT, strict=True)]
    (is_signed, is_forced, credits), sender, receiver = fields[:3]
    fee = c.number(fields[3])
    amount = c.number(fields[4])
    word = c.dot([1 << first for first, _ in LAYOUT], [c.number(bits) for bits in fields])
    new_key = c.free(operation.key)
    c.require(is_signed + credits, is_forced, 0, Group.KIND)
    c.require(fee, 1 - is_signed, 0, Group.FEE)

    old = [c.free(each) for each in step.sender.account]
    key, nonce, balance = old
    # The message would wrap at a nonce of 2**54. That takes 18 billion batches, each with a forced withdrawal that the owner requested.
    require_signature(c, is_signed, key, rollup, word + nonce * (1 << WORD_BITS), operation.signature)
    left = balance - c.times(amount + fee, is_signed + is_forced)
    c.require(c.number(c.free_bits(c.value(left) % FIELD, AMOUNT_BITS)), 1, left, Group.BALANCE)
    c.require(left, is_forced, 0, Group.FORCED)
    nonce += is_signed + is_forced * VOIDED_NONCES[version]
    tops = _update(c, tops, sender, step.sender.path, old, (key, nonce, left))

    # The receiver's balance needs no range check, because all balances together never exceed the contract's coins.
    old = [c.free(each) for each in step.receiver.account]
    key, nonce, balance = old
    key += c.times(new_key - key, c.times(credits, 1 - is_signed))
    return _update(c, tops, receiver, step.receiver.path, old, (key, nonce, balance + c.times(amount, credits))), word, new_key


def build(c: Trace, batch: Batch, inputs: Sequence[int]) -> list[Wire]:
    """Run the circuit on a batch, and return the batch's public data as computed by the circuit."""
    digest, point, result = c.public(inputs)
    rollup = c.free(batch.rollup)
    tops = [c.free(each) for each in batch.tops]
    before = _root(c, tops)
    published = []
    for step in batch.steps:
        tops, word, key = _slot(c, rollup, tops, step, batch.version)
        published += [word, key]
    statement = [rollup, before, _root(c, tops), *published]
    c.require(hash_statement(c, statement), 1, digest, Group.DIGEST)
    c.require(evaluate(c, statement, point), 1, result, Group.EVALUATION)
    return statement


def trace_of(batch: Batch) -> Trace:
    """Return the circuit's witness for a batch. If the batch is invalid, the witness violates a constraint."""
    trace = Trace()
    build(trace, batch, batch.inputs())
    return trace


def shape_of(slots: int, version: int = CIRCUIT_VERSION) -> Shape:
    """Return the circuit's constraints for a batch of `slots` operations."""
    shape = Shape()
    build(shape, Ledger(0, version=version).batch([], slots), (0, 0, 0))
    return shape
