"""Poseidon in the ledger and in the circuit. tests/conformance/poseidon.py compares it with its authors' vector."""

from shardnet.apps.zk.rules.constraints import Trace
from shardnet.apps.zk.rules.poseidon import permute, poseidon

STATE = [7, 2**250, 1, 0, 0]


def test_ledger_and_circuit_have_the_same_permutation():
    assert permute(STATE, Trace()) == permute(STATE) != STATE


def test_hash_is_first_element_of_the_padded_permutation():
    assert poseidon(STATE[0], STATE[1:3]) == permute(STATE)[0]
