"""The checks that the zk rollup's contract makes itself, beside verifying a proof."""

import pytest

from primitives.dev_accounts import COIN
from shardnet.apps.zk.contract import ACCOUNT_FEE_WEI, FEE_WEI, NATIVE_COIN, WAITING_MAX
from shardnet.apps.zk.rules.constraints import FIELD
from shardnet.apps.zk.rules.operations import DEPOSIT, FORCED, Operation
from tests.shard.engine.support import address
from tests.shardnet.apps.zk.lab import ALICE, BOB, FREEZE_SECONDS, INCLUDE_SECONDS, OPERATOR, Lab, funded_lab, transfer, withdrawal

PROXY = b"\xcc" * 20


@pytest.fixture
def lab():
    return funded_lab()


def test_posting_a_batch_pays_withdrawals_and_fees_immediately(lab):
    assert lab.coins == 20 * COIN
    before = lab.balance(ALICE)
    lab.post(transfer(COIN), withdrawal(2 * COIN))
    assert lab.balance(ALICE) == before + 2 * COIN
    assert lab.coins == 18 * COIN - 2 * FEE_WEI == sum(each.balance for each in lab.ledger.accounts.values())


def test_batch_of_four_transfers_costs_at_most_280_000_gas(lab):
    assert lab.post(*[transfer(COIN + 123_456 * 10**12)] * 4).gas_used <= 280_000


def test_posting_a_batch_fails_if_any_argument_is_altered(lab):
    root, words, digest, proof = good = lab.arguments(transfer(COIN))
    for reason, changed in [
        ("invalid proof", (root + 1, words, digest, proof)),
        ("invalid proof", (root, [transfer(2 * COIN).word, 0, 0, 0], digest, proof)),
        ("invalid proof", (root, [withdrawal(COIN).word, 0, 0, 0], digest, proof)),
        ("invalid proof", (root, words, digest + 1, proof)),
        ("invalid proof", (root, words, digest, proof[384:] + proof[128:384] + proof[:128])),
        ("invalid proof", (root, words, digest, bytes(512))),
        ("malformed", (root + FIELD, words, digest, proof)),
        ("malformed", (root, words, digest + FIELD, proof)),
        ("malformed", (root, [words[0] + FIELD, 0, 0, 0], digest, proof)),
        ("malformed", (root, words[:3], digest, proof)),
        ("malformed", (root, words, digest, proof[:-1])),
        ("", (root, words, digest, proof[:-1] + bytes([proof[-1] ^ 1]))),
    ]:
        assert lab.reason(OPERATOR, "post", *changed) == reason
    assert lab.reason(ALICE, "post", *good) == "not the operator"
    lab.must(OPERATOR, "post", *good)
    assert lab.reason(OPERATOR, "post", *good) == "invalid proof"


def test_contract_rejects_invalid_operations_that_the_circuit_does_not_check(lab):
    for operation in (
        transfer(1, receiver=3),
        transfer(1, receiver=0),
        transfer(1)._replace(fee=COIN),
        withdrawal(1)._replace(receiver=BOB),
    ):
        assert lab.refusal(operation) == "malformed"
    for operation in (Operation(DEPOSIT, receiver=ALICE, amount=COIN), Operation(FORCED, ALICE, amount=10 * COIN), Operation(amount=1)):
        assert lab.refusal(operation) == "not the next request"
    lab.deposit(ALICE, key=8)
    lab.must(BOB, "force", value=FEE_WEI)
    deposit, forced = lab.requested()
    for operations in ([forced], [deposit, deposit], [deposit._replace(amount=11 * COIN)], [deposit, forced._replace(sender=ALICE)]):
        assert lab.refusal(*operations) == "not the next request"
    assert lab.refusal(deposit._replace(key=9)) == "invalid proof"
    assert lab.refusal(deposit, forced) is None


def test_batch_cannot_skip_an_overdue_on_chain_request(lab):
    for _ in range(5):
        lab.deposit(ALICE)
    lab.world.wait(lab.waiting()[0].start + INCLUDE_SECONDS - lab.world.time)
    assert lab.refusal(transfer(1)) is None
    lab.world.wait(1)
    assert lab.refusal(transfer(1)) == "a request is left out"
    lab.world.wait(100)
    assert lab.refusal(*lab.requested()[:3], transfer(1)) == "a request is left out"
    assert lab.refusal(*lab.requested()[:4]) is None


def test_deposit_or_forced_withdrawal_reverts_without_the_required_fees():
    lab = Lab()
    assert lab.reason(ALICE, "force", value=FEE_WEI) == "no account"
    assert lab.reason(ALICE, "deposit", 7, value=FEE_WEI + ACCOUNT_FEE_WEI - 1) == "attach the fees"
    assert lab.reason(ALICE, "deposit", FIELD, value=COIN) == "not a key"
    lab.deposit(ALICE, 0)
    assert lab.reason(ALICE, "deposit", 7, value=FEE_WEI - 1) == lab.reason(ALICE, "force") == "attach the fees"
    lab.post(*lab.requested())
    assert lab.coins == 0


def test_full_queue_still_accepts_one_forced_withdrawal_per_account(lab):
    for _ in range(WAITING_MAX):
        lab.must(ALICE, "deposit", 7, value=FEE_WEI)
    assert lab.reason(BOB, "deposit", 7, value=COIN) == "the queue is full"
    now = lab.world.time
    lab.must(BOB, "force", value=FEE_WEI)
    assert lab.reason(BOB, "force", value=FEE_WEI) == "already requested"
    assert lab.waiting()[WAITING_MAX].start == now + 10 * WAITING_MAX


def test_account_can_force_another_withdrawal_once_its_previous_one_is_processed(lab):
    lab.must(BOB, "force", value=FEE_WEI)
    before = lab.balance(BOB)
    lab.post(transfer(COIN), *[each._replace(amount=11 * COIN) for each in lab.requested()])
    assert lab.balance(BOB) == before + 11 * COIN
    assert lab.reason(BOB, "force", value=FEE_WEI) is None


def test_rollup_can_be_frozen_only_after_a_request_has_waited_an_hour(lab):
    lab.world.wait(10 * FREEZE_SECONDS)
    assert lab.reason(BOB, "freeze") == "the operator has time"
    lab.must(BOB, "force", value=FEE_WEI)
    lab.world.wait(lab.waiting()[0].start + FREEZE_SECONDS - lab.world.time)
    assert lab.reason(BOB, "freeze") == "the operator has time"
    assert lab.reason(BOB, "exit", *lab.exit_arguments(BOB)) == "no exit"
    assert lab.reason(BOB, "refund", 2) == "no refund"
    lab.freeze()
    assert lab.refusal(*lab.requested()) == lab.reason(ALICE, "deposit", 7, value=COIN) == "frozen"
    assert lab.reason(ALICE, "force", value=FEE_WEI) == "frozen"


def test_users_can_recover_all_coins_from_a_frozen_rollup_without_event_logs(lab):
    lab.post(transfer(COIN + 1))
    lab.deposit(ALICE, 3 * COIN)
    lab.must(BOB, "force", value=FEE_WEI)
    lab.freeze()
    lab.node.logs.clear()
    before = lab.balance(ALICE), lab.balance(BOB)
    index, key, nonce, amount, path = lab.exit_arguments(ALICE)
    for forged in ((index, key, nonce, amount + 1), (index, key, nonce, amount + FIELD), (BOB, key, nonce, amount)):
        assert lab.reason(OPERATOR, "exit", *forged, path) == "not in the tree"
    assert lab.reason(OPERATOR, "exit", index + 4096, key, nonce, amount, path) == "no exit"
    for account, place in ((ALICE, 2), (BOB, 3)):
        lab.must(OPERATOR, "exit", *lab.exit_arguments(account))
        lab.must(OPERATOR, "refund", place)
        assert lab.reason(OPERATOR, "exit", *lab.exit_arguments(account)) == "no exit"
    assert {lab.reason(OPERATOR, "refund", place) for place in range(5)} == {"no refund"}
    assert (lab.balance(ALICE), lab.balance(BOB)) == (before[0] + 12 * COIN - 1, before[1] + 11 * COIN + 1 + FEE_WEI)
    assert lab.coins == 0


def test_rejected_payout_is_held_for_its_owner_and_does_not_stop_the_batch():
    # This code forwards a call to the address in its first 20 bytes, and fails on a plain payment.
    lab = funded_lab(codes={PROXY: bytes.fromhex("36600557fe5b601436038060145f375f5f825f345f3560601c5af100")})

    def as_proxy(method, *arguments, value=0):
        assert lab.world._run(BOB, PROXY, value, lab.deployed.at + lab.deployed.data(method, *arguments)).status == 1

    as_proxy("deposit", 7, value=COIN + FEE_WEI + ACCOUNT_FEE_WEI)
    as_proxy("force", value=FEE_WEI)
    before = lab.balance(ALICE)
    lab.post(*lab.requested(), withdrawal(2 * COIN))
    assert (lab.contract.owed("0x" + PROXY.hex()), lab.balance(ALICE)) == (COIN, before + 2 * COIN)
    assert lab.reason(BOB, "withdraw", PROXY, NATIVE_COIN, address(BOB)) == "only the account names another receiver"
    as_proxy("withdraw", PROXY, NATIVE_COIN, address(ALICE))
    assert (lab.contract.owed("0x" + PROXY.hex()), lab.balance(ALICE)) == (0, before + 3 * COIN)
