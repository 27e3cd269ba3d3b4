"""Amsterdam on a shard: deliveries, Mover's hook, the block's gas, and what stays as it was."""

import pytest

from primitives.forks import PRAGUE
from primitives.hashing import keccak256
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.contracts import MOVER, SYSTEM_ADDRESS
from shard.rollup.rules import EXTRA, ROLLUP, parameters_of
from shard.views import AccountOverride
from tests.shard.engine.amsterdam.support import ABSENT, ACCOUNT, CONTRACT, PAY_ABSENT, SET, SLOT
from tests.shard.engine.fast.both import Both
from tests.shard.engine.fast.twins import AMSTERDAM, OSAKA
from tests.shard.engine.support import GWEI, address

HOOK = keccak256(b"onShardMoved(uint32)")[:4]
RETURN_WORD = "5f5260205ff3"


def deliver(code: str, fork: dict, kind=ReceiptKind.CALL, gas=200_000):
    def run(shard):
        block = shard.begin()
        block.deliver(CrossShardReceipt(1, 0, 0, kind, address(3), CONTRACT, 5, gas, 2 * gas * GWEI, address(3), b""))
        return shard.finish(block)

    return Both({CONTRACT: code}, **fork).each(run)


def test_a_delivery_has_the_prices_of_osaka_and_logs_its_transfers():
    before, after = (deliver(SET + PAY_ABSENT, fork) for fork in (OSAKA, AMSTERDAM))
    assert after.outcomes[0].status == 1
    assert after.gas_used == after.outcomes[0].gas_used == before.gas_used
    added = [log for log in after.outcomes[0].logs if log not in before.outcomes[0].logs]
    # The value that arrives with the call has no log.
    assert [(log.address, log.topics[2][12:], int.from_bytes(log.data)) for log in added] == [(SYSTEM_ADDRESS, ABSENT, 1)]


@pytest.mark.parametrize("code", ["4b", "5f5f5fe88e", "61c0015f5ff0"])
def test_a_delivery_has_the_new_instructions_and_sizes(code):
    assert [deliver(code, fork).outcomes[0].status for fork in (OSAKA, AMSTERDAM)] == [0, 1]


def test_a_credit_emits_no_transfer_log():
    assert deliver("", AMSTERDAM, ReceiptKind.CREDIT, 0).outcomes == deliver("", OSAKA, ReceiptKind.CREDIT, 0).outcomes


def test_a_transaction_after_a_delivery_pays_state_gas_and_the_header_has_the_larger_sum():
    def run(shard):
        block = shard.begin()
        block.deliver(CrossShardReceipt(1, 0, 0, ReceiptKind.CALL, address(3), ABSENT, 0, 50_000, 10**14, address(3), b""))
        shard.send(block, 0, CONTRACT)
        return shard.finish(block)

    result = Both({CONTRACT: SET}, **AMSTERDAM).each(run)
    assert (result.outcomes[1].gas_used, result.gas_used) == (27_105 + SLOT, SLOT)
    assert result.fees == result.outcomes[1].cumulative_gas_used * GWEI


def test_slotnum_is_the_block_number():
    assert int.from_bytes(Both({CONTRACT: "4b" + RETURN_WORD}, **AMSTERDAM).call(CONTRACT).output) == 1


@pytest.mark.parametrize(("fork", "gas", "log_count"), [(OSAKA, 21_000, 0), (AMSTERDAM, 21_000 + ACCOUNT, 1)])
def test_only_amsterdam_charges_and_logs_a_transfer_to_a_new_account(fork, gas, log_count):
    (outcome,) = Both({}, **fork).mine(ABSENT, value=1).outcomes
    assert (outcome.gas_used, len(outcome.logs)) == (gas, log_count)


def test_a_rollup_stays_on_prague():
    assert parameters_of(77, 1_000_000).chain_config(ROLLUP).fork_at(2**40, EXTRA.version) is PRAGUE


def hook_gas(fork: dict, gas: int, selector: bytes = HOOK) -> int | None:
    """Return the gas with which a call like Mover's starts the hook, or None if Mover fails."""
    mover = bytes.fromhex(f"63{selector.hex()}60e01b5f5260205f60245f5f60c1620186a0f160205ff3")
    outcome = Both({CONTRACT: "5a" + RETURN_WORD}, **fork).call(MOVER, gas, overrides=(AccountOverride(MOVER, code=mover),))
    return int.from_bytes(outcome.output) + 2 if outcome.success else None


def test_the_hook_of_a_moved_contract_gets_eight_times_its_gas_or_the_opening_fails():
    assert hook_gas(OSAKA, 1_000_000) == 100_000
    assert hook_gas(AMSTERDAM, 1_000_000) == 800_000
    assert hook_gas(AMSTERDAM, 800_000) is None
    assert hook_gas(AMSTERDAM, 1_000_000, b"else") == 100_000
