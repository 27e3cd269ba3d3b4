"""The ecrecover, hash, identity and BLAKE2 precompiles, compared with py-evm."""

import hashlib

import pytest
from coincurve import PrivateKey
from eth._utils.blake2.coders import extract_blake2b_parameters
from eth._utils.blake2.compression import blake2b_compress
from hypothesis import example, given, settings
from hypothesis import strategies as st

from primitives.errors import Interrupted
from shard.engine.precompiles.blake2 import LIBRARY_ROUNDS_MAX, compress_in_steps
from tests.shard.engine.precompiles.support import ours, theirs

ECRECOVER, SHA256, RIPEMD160, IDENTITY, BLAKE2 = 1, 2, 3, 4, 9
ORDER = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141
NEEDS_RIPEMD160 = pytest.mark.skipif("ripemd160" not in hashlib.algorithms_available, reason="py-evm needs an OpenSSL with RIPEMD-160")


def word(value):
    return value.to_bytes(32, "big")


@pytest.mark.parametrize("number", [SHA256, pytest.param(RIPEMD160, marks=NEEDS_RIPEMD160), IDENTITY])
@given(st.binary(max_size=200))
def test_hash_and_identity_precompiles_match_py_evm(number, data):
    assert ours(number, data) == theirs(number, data)


@given(st.binary(min_size=32, max_size=32), st.binary(max_size=3), st.integers(0, 140))
def test_ecrecover_matches_py_evm_for_valid_and_truncated_input(message, more, end):
    signed = PrivateKey(b"\7" * 32).sign_recoverable(message, hasher=None)
    data = message + word(27 + signed[64]) + signed[:64] + more
    assert len(ours(ECRECOVER, data)[0]) == 32
    for given_data in (data, data[:end]):
        assert ours(ECRECOVER, given_data) == theirs(ECRECOVER, given_data)


numbers = st.sampled_from([0, 1, 2, ORDER // 2, ORDER - 1, ORDER, ORDER + 1, 2**256 - 1])


@given(st.sampled_from([0, 26, 27, 28, 29, 27 + 256, 2**255 + 27]), numbers, numbers)
@example(27, ORDER - 1, ORDER - 1)
def test_ecrecover_matches_py_evm_for_invalid_signatures(v, r, s):
    data = word(5) + word(v) + word(r) + word(s)
    assert ours(ECRECOVER, data) == theirs(ECRECOVER, data)


def blake2_input(rounds, rest, flag):
    return rounds.to_bytes(4, "big") + rest + bytes((flag,))


@given(st.integers(0, 25), st.binary(min_size=208, max_size=208), st.booleans())
@settings(max_examples=30)
def test_native_and_stepwise_blake2_match_the_reference_library(rounds, rest, flag):
    data = blake2_input(rounds, rest, flag)
    wanted = blake2b_compress(*extract_blake2b_parameters(data))
    assert ours(BLAKE2, data) == (wanted, rounds)
    assert compress_in_steps(data, lambda: None) == wanted


@pytest.mark.parametrize("data", [b"", bytes(212), bytes(214), blake2_input(0, bytes(208), 2), blake2_input(1, bytes(208), 255)])
def test_blake2_rejects_malformed_input(data):
    assert ours(BLAKE2, data)[0] is None
    assert theirs(BLAKE2, data)[0] is None


def test_blake2_can_be_interrupted_only_above_the_round_limit_of_the_library():
    pytest.importorskip("blake2b", reason="the library has no wheel for Linux on ARM")

    def stop():
        raise Interrupted("build_budget_ms")

    assert ours(BLAKE2, blake2_input(LIBRARY_ROUNDS_MAX, bytes(208), 1), stop)[0]
    with pytest.raises(Interrupted):
        ours(BLAKE2, blake2_input(LIBRARY_ROUNDS_MAX + 1, bytes(208), 1), stop)
