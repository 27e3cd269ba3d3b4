import msgspec
import pytest

from primitives.errors import InvalidTransaction, TransactionReason
from primitives.forks import OSAKA, ChainConfig
from shard.transactions import check_against_account, check_stateless, recover_sender
from shard.transactions.checks import check_for_fork
from tests.shard.transactions.signing import CHAIN_ID, SIGNER, TO, transaction

R = TransactionReason
RULES = {"chain_id": CHAIN_ID, "chain_id_base": CHAIN_ID, "shard_count": 3, "block_gas_limit": 30_000_000}


def check_under_osaka(tx, **rules) -> None:
    check_stateless(tx, **(RULES | rules))
    check_for_fork(tx, recover_sender(tx), ChainConfig(CHAIN_ID, {OSAKA: 0}), OSAKA)


def stateless_refusal(tx, **rules) -> InvalidTransaction:
    with pytest.raises(InvalidTransaction) as caught:
        check_under_osaka(tx, **rules)
    return caught.value


@pytest.mark.parametrize("kind", [0, 1, 2, 4])
def test_valid_transaction_passes_stateless_checks(kind) -> None:
    check_stateless(transaction(kind), **RULES)


def test_wrong_chain_id_is_rejected_with_the_geth_message() -> None:
    error = stateless_refusal(transaction(chainId=1))
    assert (error.reason, error.message) == (R.WRONG_CHAIN_ID, f"invalid chain id for signer: have 1 want {CHAIN_ID}")


def test_chain_id_of_another_shard_is_named_in_the_error() -> None:
    error = stateless_refusal(transaction(chainId=CHAIN_ID + 2))
    assert error.message.startswith(f"invalid chain id for signer: have {CHAIN_ID + 2} want {CHAIN_ID} (")
    assert "shard 2 of this network" in error.message
    assert error.details == {"have": CHAIN_ID + 2, "want": CHAIN_ID}
    assert "beacon chain" in stateless_refusal(transaction(chainId=CHAIN_ID + 3)).message
    assert "of this network" not in stateless_refusal(transaction(chainId=CHAIN_ID + 4)).message


def test_transaction_without_chain_id_is_rejected_despite_a_valid_signature() -> None:
    tx = transaction(0, chainId=None)
    assert tx.chain_id is None
    assert recover_sender(tx) == bytes.fromhex(SIGNER.address[2:])
    error = stateless_refusal(tx)
    assert error.reason is R.WRONG_CHAIN_ID
    assert error.message.startswith("only replay-protected (EIP-155) transactions allowed")


def test_gas_above_the_block_limit_is_rejected() -> None:
    check_stateless(transaction(gas=30_000_000), **RULES)
    error = stateless_refusal(transaction(gas=30_000_001))
    assert (error.reason, error.message) == (R.GAS_LIMIT, "exceeds block gas limit")


def test_tip_above_the_fee_cap_is_rejected() -> None:
    check_stateless(transaction(maxFeePerGas=5, maxPriorityFeePerGas=5), **RULES)
    error = stateless_refusal(transaction(maxFeePerGas=5, maxPriorityFeePerGas=6))
    assert error.reason is R.TIP_ABOVE_FEE
    assert error.message == "max priority fee per gas higher than max fee per gas: maxPriorityFeePerGas: 6, maxFeePerGas: 5"


def test_total_fee_over_256_bits_is_rejected() -> None:
    at_limit = {"gas": 2**16, "maxPriorityFeePerGas": 0}
    check_stateless(transaction(**at_limit, maxFeePerGas=2**240 - 1, value=2**256 - 1), **RULES)
    assert stateless_refusal(transaction(**at_limit, maxFeePerGas=2**240, value=0)).reason is R.FEE_OVERFLOW
    beyond = transaction(**at_limit, maxFeePerGas=2**240 - 1, value=2**256 - 1)
    assert account_refusal(beyond, balance=2**256 - 1).reason is R.INSUFFICIENT_FUNDS


@pytest.mark.parametrize(
    ("kind", "changes", "needed"),
    [
        (2, {"data": b""}, 21_000),
        (2, {"data": b"\0" * 10}, 21_000 + 10 * 10),
        (2, {"data": b"\1" * 10}, 21_000 + 40 * 10),
        (2, {"data": b"\1" * 32, "to": ""}, 21_000 + 32_000 + 512 + 2),
        (2, {"data": b"\1" * 33, "to": ""}, 21_000 + 32_000 + 528 + 4),
        (1, {"data": b""}, 21_000 + 2_400 + 2 * 1_900),
        (4, {"data": b""}, 21_000 + 25_000),
        (1, {"data": b"\1" * 10}, 21_000 + 2_400 + 2 * 1_900 + 160),
        (1, {"data": b"\1" * 1_000}, 21_000 + 40_000),
    ],
)
def test_gas_below_intrinsic_or_floor_gas_is_rejected(kind, changes, needed) -> None:
    check_under_osaka(transaction(kind, gas=needed, **changes))
    error = stateless_refusal(transaction(kind, gas=needed - 1, **changes))
    assert error.reason is R.INTRINSIC_GAS
    assert error.message == f"intrinsic gas too low: gas {needed - 1}, minimum needed {needed}"


def test_oversized_init_code_is_rejected() -> None:
    check_under_osaka(transaction(to="", data=bytes(49_152), gas=3_000_000))
    check_under_osaka(transaction(to=TO, data=bytes(49_153), gas=3_000_000))
    error = stateless_refusal(transaction(to="", data=bytes(49_153), gas=3_000_000))
    assert (error.reason, error.message) == (R.INIT_CODE_SIZE, "max initcode size exceeded: code size 49153, limit 49152")


def test_set_code_transaction_requires_authorizations_and_a_recipient() -> None:
    assert stateless_refusal(msgspec.structs.replace(transaction(4), authorization_list=())).reason is R.AUTHORIZATION_LIST
    assert stateless_refusal(msgspec.structs.replace(transaction(4), to=None)).reason is R.AUTHORIZATION_LIST


ACCOUNT = {"nonce": 7, "balance": 10**9, "sender_has_code": False, "base_fee": 10}


def account_refusal(tx, **changes) -> InvalidTransaction:
    with pytest.raises(InvalidTransaction) as caught:
        check_against_account(tx, **(ACCOUNT | changes))
    return caught.value


def test_valid_transaction_passes_account_checks() -> None:
    check_against_account(transaction(), **ACCOUNT)


def test_too_low_or_too_high_nonce_is_rejected() -> None:
    low = account_refusal(transaction(), nonce=8)
    assert (low.reason, low.message) == (R.NONCE_TOO_LOW, "nonce too low: next nonce 8, tx nonce 7")
    assert account_refusal(transaction(), nonce=8, allow_nonce_gap=True).reason is R.NONCE_TOO_LOW
    assert account_refusal(transaction(), nonce=6).reason is R.NONCE_TOO_HIGH
    check_against_account(transaction(), **(ACCOUNT | {"nonce": 6}), allow_nonce_gap=True)


def test_balance_must_cover_maximum_fee_plus_value() -> None:
    cost = 100_000 * 30 + 5
    check_against_account(transaction(), **(ACCOUNT | {"balance": cost}))
    error = account_refusal(transaction(), balance=cost - 2)
    assert error.reason is R.INSUFFICIENT_FUNDS
    assert error.message == f"insufficient funds for gas * price + value: balance {cost - 2}, tx cost {cost}, overshot 2"
    assert error.details == {"balance": cost - 2, "cost": cost, "overshot": 2}


def test_sender_with_contract_code_is_rejected() -> None:
    assert account_refusal(transaction(), sender_has_code=True).reason is R.SENDER_HAS_CODE


def test_fee_cap_below_the_base_fee_is_rejected() -> None:
    check_against_account(transaction(), **(ACCOUNT | {"base_fee": 30}))
    error = account_refusal(transaction(), base_fee=31)
    assert error.reason is R.FEE_BELOW_BASE
    assert error.message == "max fee per gas less than block base fee: maxFeePerGas: 30, baseFee: 31"
    check_against_account(transaction(), **(ACCOUNT | {"base_fee": 31}), allow_fee_below_base=True)


def test_effective_tip_is_capped_by_fee_cap_minus_base_fee() -> None:
    tx = transaction(maxFeePerGas=30, maxPriorityFeePerGas=3)
    assert [tx.effective_tip(base) for base in (0, 27, 28, 30, 31)] == [3, 3, 2, 0, -1]
