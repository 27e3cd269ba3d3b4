"""Developer operations on accounts conserve supply and replay identically, whether they succeed or fail."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from primitives.economy import BANK_WEI, STAKING
from primitives.errors import InvalidTransaction, TransactionReason
from primitives.hashing import keccak256
from shard.contracts import DEVELOPER, OUTBOX
from shard.operations import CODE_BYTES_MAX, BlockField, Operation, OperationKind, block_slot, decode_operation
from shard.transactions import decode_transaction, encode_impersonated, recover_sender
from tests.shard.engine.support import GWEI, RICH, Shard, address

NEW = b"\x77" * 20
CONTRACT = b"\x5c" * 20
K = OperationKind


class Solo(Shard):
    """A shard with developer controls."""

    def __init__(self, **parameters):
        super().__init__({CONTRACT: bytes.fromhex("602a5f5260205ff3")}, developer_controls=True, **parameters)

    def impersonated(self, block, sender, to, value=0, data=b"", gas=1_000_000, nonce=None):
        if nonce is None:
            nonce = self.nonces.get(sender, self.engine.account(self.root, sender).nonce)
            self.nonces[sender] = nonce + 1
        raw = encode_impersonated(
            chain_id=self.parameters.chain_id(self.shard),
            sender=sender,
            nonce=nonce,
            fee=3 * GWEI,
            tip=GWEI,
            gas=gas,
            to=to,
            value=value,
            data=data,
        )
        transaction = decode_transaction(raw, impersonation=True)
        return block.apply(transaction, recover_sender(transaction))

    def operate(self, *operations):
        """Execute a block with these operations, and return their statuses."""
        before, block = self.root, self.begin()
        outcomes = [self.impersonated(block, DEVELOPER, DEVELOPER, data=o.encode() if isinstance(o, Operation) else o) for o in operations]
        result = self.finish(block)
        self.audit()
        assert result.burned + result.fees == GWEI * sum(outcome.gas_used for outcome in outcomes)
        # executing the block again gives the same result
        again = self.engine.begin(before, self._context_before())
        for outcome in outcomes:
            again.apply(decode_transaction(outcome.raw, impersonation=True), outcome.sender)
        assert again.finish().state_root == result.state_root
        return [outcome.status for outcome in outcomes]

    def _context_before(self):
        self.height -= 1
        context = self.context()
        self.height += 1
        return context


def test_next_block_override_stays_pending_across_blocks_of_only_developer_operations():
    shard = Solo()
    assert shard.operate(Operation(K.BLOCK, DEVELOPER, 0, slot=BlockField.BASE_FEE)) == [1]
    assert shard.operate(Operation(K.BALANCE, NEW, 5)) == [1]
    kept = [shard.engine.storage(shard.root, DEVELOPER, block_slot(BlockField.BASE_FEE, number)) for number in (1, 2, 3, 4)]
    assert kept == [0, 1, 1, 0]
    block = shard.begin()
    shard.send(block, 0, NEW, 1)
    assert shard.finish(block).next_base_fee is None
    protected = Operation(K.BLOCK, DEVELOPER, int.from_bytes(OUTBOX, "big"), slot=BlockField.COINBASE)
    assert shard.operate(protected, Operation(K.BLOCK, DEVELOPER, 1, slot=9), Operation(K.BLOCK, NEW, 1, slot=1)) == [0, 0, 0]


def test_set_balance_control_is_funded_by_the_developer_account():
    shard = Solo()
    assert shard.balance(DEVELOPER) == BANK_WEI
    assert shard.operate(Operation(K.BALANCE, NEW, 5), Operation(K.BALANCE, address(0), 0), Operation(K.BALANCE, CONTRACT, 7)) == [1, 1, 1]
    assert [shard.balance(a) for a in (NEW, address(0), CONTRACT)] == [5, 0, 7]
    assert shard.operate(Operation(K.BALANCE, NEW, 0)) == [1]
    assert not shard.engine.account(shard.root, address(0)).nonce
    assert shard.balance(DEVELOPER) > BANK_WEI + RICH - 10**18


def test_state_operations_can_set_the_code_and_storage_and_nonce_of_an_account():
    shard = Solo()
    code = bytes.fromhex("5f545f5260205ff3")
    operations = Operation(K.CODE, NEW, code=code), Operation(K.STORAGE, NEW, 42, slot=2**256 - 1), Operation(K.NONCE, NEW, 9)
    assert shard.operate(*operations) == [1] * 3
    account = shard.engine.account(shard.root, NEW)
    assert (account.nonce, account.has_contract_code) == (9, True)
    assert shard.engine.code(shard.root, NEW) == code
    assert shard.engine.storage(shard.root, NEW, 2**256 - 1) == 42
    assert shard.operate(Operation(K.CODE, NEW), Operation(K.STORAGE, NEW, 0, slot=2**256 - 1)) == [1, 1]
    assert shard.engine.code(shard.root, NEW) == b""
    assert shard.engine.storage(shard.root, NEW, 2**256 - 1) == 0


@pytest.mark.parametrize(
    "operation",
    [
        Operation(K.BALANCE, NEW, BANK_WEI),
        Operation(K.BALANCE, OUTBOX, 1),
        Operation(K.CODE, OUTBOX, code=b"\0"),
        Operation(K.NONCE, DEVELOPER, 9),
        Operation(K.STORAGE, OUTBOX, 1),
        Operation(K.BALANCE, (9).to_bytes(20, "big"), 1),
        Operation(K.NONCE, CONTRACT, 0),
        Operation(K.NONCE, NEW, 2**64 - 1),
        Operation(K.CODE, NEW, code=bytes(CODE_BYTES_MAX + 1)),
        Operation(K.STORAGE, NEW, 1),
        b"",
        b"\1\2\3\4",
        Operation(K.BALANCE, NEW, 1).encode()[:-1],
        Operation(K.NONCE, NEW, 1).encode()[:-32] + b"\xff" * 32,
    ],
)
def test_invalid_operation_fails_without_changing_the_target_account(operation):
    shard = Solo()
    target = operation.address if isinstance(operation, Operation) else NEW
    before, code = shard.engine.account(shard.root, target), shard.engine.code(shard.root, target)
    assert shard.operate(operation) == [0]
    after = shard.engine.account(shard.root, target)
    assert shard.engine.code(shard.root, target) == code
    assert shard.engine.storage(shard.root, target, 0) == Solo().engine.storage(Solo().root, target, 0)
    if target != DEVELOPER:
        assert (after.balance, after.nonce) == (before.balance, before.nonce)


@pytest.mark.parametrize(
    "operation",
    [
        Operation(K.BALANCE, STAKING, 1),
        Operation(K.CODE, STAKING, code=b"\0"),
        Operation(K.STORAGE, STAKING, 1, slot=1),
        Operation(K.NONCE, STAKING, 9),
        Operation(K.BLOCK, DEVELOPER, int.from_bytes(STAKING, "big"), slot=BlockField.COINBASE),
    ],
)
def test_rules_version_2_protects_the_staking_contract_from_developer_operations(operation):
    shard = Solo(rules_version=2)
    before = shard.engine.account(shard.root, STAKING)
    assert before.has_contract_code
    assert shard.operate(operation) == [0]
    assert shard.engine.account(shard.root, STAKING) == before
    with pytest.raises(InvalidTransaction, match="is not impersonated"):
        shard.impersonated(shard.begin(), STAKING, NEW)
    # in version 1 it is an account like any other
    first = Operation(K.BALANCE, STAKING, 1) if operation.kind is K.STORAGE else operation
    assert Solo().operate(first) == [1]


def test_operations_leave_no_empty_account_in_the_state():
    shard = Solo()
    assert shard.operate(Operation(K.BALANCE, NEW, 0), Operation(K.CODE, NEW), Operation(K.NONCE, NEW, 0)) == [1, 1, 1]
    assert keccak256(NEW) not in dict(shard.engine.iterate_accounts(shard.root))


def test_impersonated_contract_sends_value_and_pays_gas():
    shard = Solo()
    assert shard.operate(Operation(K.BALANCE, CONTRACT, 10**18)) == [1]
    block = shard.begin()
    outcome = shard.impersonated(block, CONTRACT, NEW, value=5)
    assert (outcome.status, outcome.sender) == (1, CONTRACT)
    shard.finish(block)
    shard.audit()
    assert shard.balance(NEW) == 5
    assert shard.balance(CONTRACT) == 10**18 - 5 - outcome.gas_used * 2 * GWEI
    assert shard.engine.account(shard.root, CONTRACT).nonce == 2


def test_impersonated_account_without_funds_cannot_send():
    shard = Solo()
    with pytest.raises(InvalidTransaction) as caught:
        shard.impersonated(shard.begin(), CONTRACT, NEW, value=5)
    assert caught.value.reason is TransactionReason.INSUFFICIENT_FUNDS


def test_developer_account_has_no_balance_when_developer_controls_are_disabled():
    assert Shard().balance(DEVELOPER) == 0


CALLABLE_KINDS = [kind for kind in K if kind is not K.FAILURE]
"""A failure exists only as an edit."""


@settings(max_examples=300)
@given(
    st.one_of(
        st.binary(max_size=200),
        st.builds(lambda kind, rest: Operation(kind, NEW).encode()[:4] + rest, st.sampled_from(CALLABLE_KINDS), st.binary(max_size=200)),
    )
)
def test_any_operation_decoded_from_arbitrary_bytes_round_trips(data):
    operation = decode_operation(data)
    assert operation is None or decode_operation(operation.encode()) == operation
