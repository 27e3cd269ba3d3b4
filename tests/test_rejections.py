"""Every rejection reason has the expected fault, is raised in the source, and is named by a test."""

import ast
from pathlib import Path

import pytest

from primitives.errors import BlockReason, ConsensusReason, Fault, ProofReason, QueryReason, Reason, TransactionReason

ROOT = Path(__file__).parents[1]
PACKAGES = ("primitives", "consensus", "shard", "p2p", "node", "shardnet")
NOT_THE_PEERS_FAULT = {
    Fault.UNKNOWN: {
        ConsensusReason: "OTHER_INSTANCE STALE_VIEW FAR_FUTURE_VIEW",
        BlockReason: "AHEAD_OF_CLOCK REFERENCE_TOO_OLD CENSORS_RECEIPTS AFTER_BOUNDARY NOT_EXECUTABLE "
        "UPGRADE_NOT_ACCEPTED UNKNOWN_VERSION BAD_VERSION",
        TransactionReason: "NONCE_TOO_LOW NONCE_TOO_HIGH INSUFFICIENT_FUNDS GAS_CAP FEE_BELOW_BASE SENDER_HAS_CODE ALREADY_KNOWN "
        "REPLACEMENT_UNDERPRICED UNDERPRICED SENDER_LIMIT TOO_SLOW BANNED REPLAY_TAKEN",
        QueryReason: "UNKNOWN_BLOCK",
    },
    Fault.SELF: {
        ConsensusReason: "FUTURE_INSTANCE",
        BlockReason: "STORAGE_MISSING",
        ProofReason: "TOO_LARGE",
        TransactionReason: "POOL_FULL STORAGE_MISSING",
        QueryReason: "NO_PREIMAGE HISTORY_BEGINS",
    },
}
"""Reasons that an honest peer can cause, by fault and kind. Every other reason is penalized."""
REASONS = [reason for kind in Reason.__subclasses__() for reason in kind]


def name_of(reason):
    return f"{type(reason).__name__}.{reason.name}"


def reasons_named_in(path):
    """Return the reasons that a module names, also through an alias of their class."""
    text = path.read_text()
    if "Reason" not in text:
        return set()
    tree = ast.parse(text)
    kinds = {kind.__name__: kind.__name__ for kind in Reason.__subclasses__()}
    for node in tree.body:
        if isinstance(node, ast.Assign) and isinstance(node.value, ast.Name) and node.value.id in kinds:
            kinds |= {target.id: kinds[node.value.id] for target in node.targets if isinstance(target, ast.Name)}
    attributes = [node for node in ast.walk(tree) if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name)]
    return {f"{kinds[node.value.id]}.{node.attr}" for node in attributes if node.value.id in kinds}


def reasons_missing_from(paths):
    return {name_of(reason) for reason in REASONS}.difference(*map(reasons_named_in, paths))


def test_every_rejection_reason_appears_in_a_test():
    assert reasons_missing_from((ROOT / "tests").rglob("test_*.py")) == set()


def test_every_rejection_reason_is_used_in_the_source():
    paths = {path for package in PACKAGES for path in (ROOT / package).rglob("*.py")}
    assert reasons_missing_from(paths - {ROOT / "primitives" / "errors.py"}) == set()


@pytest.mark.parametrize("fault", NOT_THE_PEERS_FAULT)
def test_only_the_listed_rejection_reasons_carry_no_peer_penalty(fault):
    listed = {name_of(kind[name]) for kind, names in NOT_THE_PEERS_FAULT[fault].items() for name in names.split()}
    assert {name_of(reason) for reason in REASONS if reason.fault is fault} == listed


def test_rejection_reason_codes_are_unique_within_their_enum():
    for kind in Reason.__subclasses__():
        assert len({reason.code for reason in kind}) == len(kind)
