"""The differential test detects faults that are deliberately injected into the fast engine."""

from collections import deque

import msgspec
import pytest

from shard.engine.fast import block
from shard.engine.native.host import reads
from shard.transactions import common_forms
from tests.shard.engine.fast.differential import run

SEEDS = range(1000, 1060)


def ignore_gaps(patch):
    """Inject a fault: accept a nonce above the sender's next one."""
    apply = block.FastBlock.apply

    def careless(self, transaction, sender, *rest):
        account = self._accounts.get(sender)
        if account is not None and transaction.nonce > account.nonce:
            transaction = msgspec.structs.replace(transaction, nonce=account.nonce)
        return apply(self, transaction, sender, *rest)

    patch.setattr(block.FastBlock, "apply", careless)


def take_both_signatures(patch):
    """Inject a fault: the fast decoder also accepts a high value of s."""
    patch.setattr(common_forms, "SECP256K1_ORDER", 2**257)


def transfer_to_precompiles(patch):
    """Inject a fault: treat precompiles as accounts without code."""
    patch.setattr(block, "_NOT_SIMPLE", frozenset())


def run_delegations(patch):
    """Inject a fault: execute an EIP-7702 delegation marker as code."""
    patch.setattr(block, "is_delegation", lambda code: False)


def give_slots_away(patch):
    """Inject a fault: charge the warm price for a cold storage slot."""
    write = reads._write_slot
    patch.setattr(reads, "_write_slot", lambda memory, at, value, original, _, is_read: write(memory, at, value, original, True, is_read))


@pytest.mark.parametrize("fault", [ignore_gaps, take_both_signatures, transfer_to_precompiles, run_delegations, give_slots_away])
def test_differential_test_detects_each_injected_fault(fault, monkeypatch):
    fault(monkeypatch)
    with pytest.raises(AssertionError):
        deque(map(run, SEEDS), maxlen=0)
