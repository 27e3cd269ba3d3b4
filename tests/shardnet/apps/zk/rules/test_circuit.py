"""The circuit against a prover who chooses any value for any variable. No proof is made: Groth16 accepts what satisfies the constraints."""

import hashlib
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache, partial

import pytest

from shardnet.apps.zk.rules.batch import Batch, evaluate, hash_statement, public_inputs
from shardnet.apps.zk.rules.circuit import build, shape_of, trace_of
from shardnet.apps.zk.rules.constraints import FIELD, PLAIN, Group, Trace
from shardnet.apps.zk.rules.ledger import InvalidOperation, Ledger
from shardnet.apps.zk.rules.operations import CREDITS, DEPOSIT, FORCED, TRANSFER, WITHDRAWAL, Operation
from shardnet.apps.zk.rules.poseidon import constants, poseidon
from shardnet.apps.zk.rules.schnorr import Signature
from shardnet.apps.zk.rules.tree import LEVELS, TOP_LEVELS, Opening
from shardnet.apps.zk.rules.versions import NONCES_AHEAD_MAX, VOIDED_NONCES
from tests.shardnet.apps.zk.rules.accounts import ACCOUNTS, ALICE, BALANCE, KEYLESS, MALLORY, NEUTRAL, ROLLUP, SIGNERS, funded, signed

pytestmark = pytest.mark.long

FINGERPRINTS = {1: "348fe6bb372ef84c", 2: "c6214b28e0fd63fd"}
RICH = {MALLORY: ACCOUNTS[MALLORY]._replace(balance=9 * BALANCE)}
OVERDRAFT = signed(WITHDRAWAL, MALLORY, amount=2 * BALANCE)
shape = cache(partial(shape_of, 1))


def sides(row, values):
    return [sum(factor * values[variable] for variable, factor in terms.items()) % FIELD for terms in row]


def satisfies(values, without=None):
    """Return whether the values satisfy the constraints that a setup gets, with one group removed."""
    rows = (sides(row, values) for row, group in zip(shape().rows, shape().groups, strict=True) if group is None or group != without)
    return not any((a * b - c) % FIELD for a, b, c in rows)


@dataclass
class Forgery:
    """A batch, a builder that may cheat, and the statement that the contract gets if it is not the one that the circuit derives."""

    batch: Batch
    builder: Callable[[], Trace] = Trace
    claim: list[int] | None = None
    digest: int | None = None

    def run(self):
        """Return the contract's statement and the witness."""
        derived = [int(each) % FIELD for each in build(self.builder(), self.batch, (0, 0, 0))]
        claim, trace = self.claim or derived, self.builder()
        build(trace, self.batch, public_inputs(claim, self.digest or int(hash_statement(PLAIN, derived))))
        return claim, trace.values


def unchecked(operation, changes=None):
    return funded(changes).batch([operation], 1, is_checked=False)


def theft(victim, x, mask):
    """Return a batch that takes the victim's coins. Its signature is valid if the curve arithmetic gives `mask`."""
    operation = Operation(TRANSFER, victim, MALLORY, amount=BALANCE)
    challenge = int(poseidon(ROLLUP, (*mask, ACCOUNTS[victim].key, operation.message))) % 2**128
    return unchecked(operation._replace(signature=Signature(x, challenge, 0)))


def overdraft_hidden_in_one_large_bit():
    class Cheat(Trace):
        def free_bits(self, value, count):
            if value != FIELD - BALANCE:
                return super().free_bits(value, count)
            bits = [self.free(each) for each in [value] + [0] * (count - 1)]
            for bit in bits:
                self.require(bit, bit, bit, Group.BIT)
            return bits

    return Forgery(unchecked(OVERDRAFT), Cheat)


def withdrawal_without_debit():
    class Cheat(Trace):
        def times(self, a, b, group=Group.PRODUCT):
            return self.free(0) if (a, b) == (OVERDRAFT.amount, 1) else super().times(a, b, group)

    return Forgery(unchecked(OVERDRAFT), Cheat)


def signature_with_invented_curve_sum():
    class Cheat(Trace):
        left = shape().groups.count(Group.QUOTIENT)

        def divide(self, a, b, group=Group.QUOTIENT):
            self.left -= group is Group.QUOTIENT
            return self.free(5) if self.left < 2 else super().divide(a, b, group)

    return Forgery(theft(ALICE, SIGNERS[ALICE].sign(ROLLUP, 0).x, (5, 5)), Cheat)


def invented_balance_with_hash_of_real_one():
    constant = constants()[0][0][3]

    class Cheat(Trace):
        def times(self, a, b, group=Group.PRODUCT):
            return super().times(*(BALANCE + constant if each == 9 * BALANCE + constant else each for each in (a, b)), group)

    real = unchecked(OVERDRAFT)
    [step] = real.steps
    return Forgery(real._replace(steps=[step._replace(sender=step.sender._replace(account=RICH[MALLORY]))]), Cheat)


def forced_withdrawal_that_credits_thief():
    return Forgery(unchecked(Operation(FORCED | CREDITS, ALICE, MALLORY, amount=BALANCE)))


def fee_for_empty_slot():
    return Forgery(unchecked(Operation(fee=BALANCE)))


def theft_from_keyless_account_with_point_off_curve():
    """Doubling (0, 0) divides 0 by 0. Choosing 1 there passes the check of the order, and every sum with (0, 0) is (0, 0) again."""

    class Cheat(Trace):
        undefined = 0

        def divide(self, a, b, group=Group.QUOTIENT):
            self.undefined += (is_undefined := a % FIELD == b % FIELD == 0)
            return self.free(1) if is_undefined and self.undefined == 2 else super().divide(a, b, group)

    return Forgery(theft(KEYLESS, 0, (0, 0)), Cheat)


def theft_from_account_with_neutral_key():
    return Forgery(theft(NEUTRAL, 0, (0, 1)))


def raised_amount_under_old_signature():
    return Forgery(unchecked(signed(TRANSFER, ALICE, MALLORY, amount=1)._replace(amount=BALANCE)))


def overdraft_of_one_wei():
    return Forgery(unchecked(signed(WITHDRAWAL, MALLORY, amount=BALANCE, fee=1)))


def forced_withdrawal_that_pays_nothing():
    return Forgery(unchecked(Operation(FORCED, ALICE)))


def invented_balance(side="sender", height=0):
    """Mallory's account is invented, and so are the nodes of its path below `height`."""
    operation = OVERDRAFT if side == "sender" else signed(TRANSFER, ALICE, MALLORY, amount=1)
    real, invented = unchecked(operation), unchecked(operation, RICH)
    true, false = getattr(real.steps[0], side), getattr(invented.steps[0], side)
    opening = Opening(false.account, false.path[:height] + true.path[height:])
    return Forgery(real._replace(steps=[real.steps[0]._replace(**{side: opening})]))


def words_chosen_after_seeing_point():
    """The circuit gets an empty slot. Its key is the constant term of the polynomial, so it can make up any difference."""
    empty = unchecked(Operation())
    claim = [*empty.statement[:3], OVERDRAFT.word, 0]
    _, point, result = public_inputs(claim, 1)
    key = int(result - evaluate(PLAIN, empty.statement, point)) % FIELD
    return Forgery(unchecked(Operation(key=key)), claim=claim, digest=1)


def withdrawal_posted_with_proof_of_empty_slot():
    empty = unchecked(Operation())
    return Forgery(empty, claim=[*empty.statement[:3], OVERDRAFT.word, 0])


FORGERIES = {
    Group.BIT: overdraft_hidden_in_one_large_bit,
    Group.PRODUCT: withdrawal_without_debit,
    Group.QUOTIENT: signature_with_invented_curve_sum,
    Group.HASH: invented_balance_with_hash_of_real_one,
    Group.KIND: forced_withdrawal_that_credits_thief,
    Group.FEE: fee_for_empty_slot,
    Group.KEY_ON_CURVE: theft_from_keyless_account_with_point_off_curve,
    Group.KEY_ORDER: theft_from_account_with_neutral_key,
    Group.SIGNATURE: raised_amount_under_old_signature,
    Group.BALANCE: overdraft_of_one_wei,
    Group.FORCED: forced_withdrawal_that_pays_nothing,
    Group.MEMBERSHIP: invented_balance,
    Group.DIGEST: words_chosen_after_seeing_point,
    Group.EVALUATION: withdrawal_posted_with_proof_of_empty_slot,
}


def test_every_constraint_group_has_a_forgery_test_case():
    assert set(FORGERIES) == set(Group) == set(shape().groups) - {None}


@pytest.mark.parametrize("group", FORGERIES, ids=lambda group: f"{group.name}-{FORGERIES[group].__name__}")
def test_each_forgery_is_caught_only_by_its_own_constraint_group(group):
    forgery, ledger = FORGERIES[group](), funded()
    (rollup, before, _, word, key), values = forgery.run()
    assert (rollup, before) == (ROLLUP, ledger.root)
    with pytest.raises(InvalidOperation):
        ledger.check(Operation.decode(word, key)._replace(signature=forgery.batch.steps[0].operation.signature))
    assert satisfies(values, without=group)
    assert not satisfies(values)


@pytest.mark.parametrize("side", ["sender", "receiver"])
@pytest.mark.parametrize("height", range(LEVELS - TOP_LEVELS + 1))
def test_invented_account_violates_the_membership_constraints_at_every_tree_height(side, height):
    assert Group.MEMBERSHIP in trace_of(invented_balance(side, height).batch).broken()


def test_replayed_transfer_violates_the_signature_constraints():
    ledger, transfer = funded(), signed(TRANSFER, ALICE, MALLORY, amount=1)
    assert trace_of(ledger.batch([transfer, transfer], 2, is_checked=False)).broken() == {Group.SIGNATURE}


def refilled(version, balance):
    """Return a ledger in which Alice has forced a withdrawal of `balance`, and has then deposited again with the same key."""
    ledger = Ledger(ROLLUP, ACCOUNTS | {ALICE: ACCOUNTS[ALICE]._replace(balance=balance)}, version)
    operations = [Operation(FORCED, ALICE, amount=balance), Operation(DEPOSIT, receiver=ALICE, amount=BALANCE, key=SIGNERS[ALICE].key)]
    assert not trace_of(ledger.batch(operations, 2)).broken()
    return ledger


@pytest.mark.parametrize("balance", [0, BALANCE])
def test_signature_from_before_a_forced_withdrawal_violates_the_signature_constraints(balance):
    ledger = refilled(2, balance)
    for nonce, broken in {0: {Group.SIGNATURE}, 1: {Group.SIGNATURE}, NONCES_AHEAD_MAX: {Group.SIGNATURE}, 1_000_000: set()}.items():
        transfer = signed(TRANSFER, ALICE, MALLORY, amount=1, nonce=nonce)
        assert trace_of(ledger.copy().batch([transfer], 1, is_checked=False)).broken() == broken


def test_forced_withdrawal_that_keeps_the_nonce_cannot_be_proven():
    kept = funded({ALICE: ACCOUNTS[ALICE]._replace(balance=0)})
    batch = funded().batch([Operation(FORCED, ALICE, amount=BALANCE)], 1)
    batch = batch._replace(after=kept.root, steps=[batch.steps[0]._replace(receiver=kept.open(0))])
    assert trace_of(batch._replace(version=1)).broken() == set()
    assert trace_of(batch).broken()


def test_first_circuit_keeps_the_nonce_in_a_forced_withdrawal():
    assert not trace_of(refilled(1, BALANCE).batch([signed(TRANSFER, ALICE, MALLORY, amount=1)], 1)).broken()


@pytest.mark.parametrize("field", ["before", "after"])
def test_false_state_root_violates_the_digest_and_evaluation_constraints(field):
    assert trace_of(unchecked(Operation())._replace(**{field: 1})).broken() == {Group.DIGEST, Group.EVALUATION}


def test_each_public_input_has_its_own_constraint_row():
    assert shape().rows[:4] == [({variable: 1}, {}, {}) for variable in range(1 + shape().input_count)]


def test_changing_any_variable_of_a_valid_witness_violates_the_constraints():
    trace = trace_of(funded().batch([signed(TRANSFER, ALICE, MALLORY, amount=12345, fee=67)], 1))
    rows, uses = [sides(row, trace.values) for row in shape().rows], defaultdict(set)
    assert rows == [[each % FIELD for each in row] for row in trace.rows]
    assert not trace.broken()
    for index, row in enumerate(shape().rows):
        for variable in set().union(*row):
            uses[variable].add(index)

    def is_noticed(variable, step):
        changed = (
            [side + step * terms.get(variable, 0) for side, terms in zip(rows[at], shape().rows[at], strict=True)] for at in uses[variable]
        )
        return any((a * b - c) % FIELD for a, b, c in changed)

    assert not [at for at, value in enumerate(trace.values) if not all(is_noticed(at, step) for step in (1, -1, -2 * value or 1))]


@pytest.mark.parametrize("version", VOIDED_NONCES)
def test_constraints_do_not_change_within_circuit_version(version):
    """Stored proving keys fit only the constraints that they were made for."""
    fingerprint = hashlib.sha256()
    for row in shape_of(1, version).rows:
        for terms in row:
            fingerprint.update("".join(f"{variable}*{factor:x}+" for variable, factor in sorted(terms.items())).encode() + b";")
    assert fingerprint.hexdigest()[:16] == FINGERPRINTS[version]
