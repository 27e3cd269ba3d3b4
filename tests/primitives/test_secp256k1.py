"""Signer recovery agrees with coincurve's own wrappers, also on bad input, which the C library must never see."""

import coincurve
import pytest
from hypothesis import given
from hypothesis import strategies as st

from primitives.hashing import keccak256
from primitives.secp256k1 import recover

MESSAGE = keccak256(b"message")
SIGNATURE = coincurve.PrivateKey(b"\1" * 32).sign_recoverable(MESSAGE, hasher=None)
ORDER = coincurve.utils.GROUP_ORDER_INT
scalars = st.one_of(st.sampled_from([0, 1, 2, ORDER - 1, ORDER, 2**256 - 1]), st.integers(0, 2**256 - 1))


def expected(message, signature):
    try:
        key = coincurve.PublicKey.from_signature_and_message(signature, message, hasher=None)
    except ValueError:
        return None
    return keccak256(key.format(compressed=False)[1:])[12:]


def test_signer_is_recovered():
    assert recover(MESSAGE, SIGNATURE).hex() == "1a642f0e3c3af545e7acbd38b07251b3990914f1"


@given(st.binary(min_size=32, max_size=32), scalars, scalars, st.sampled_from([0, 1, 2, 3, 4, 27, 255]))
def test_any_signature_gives_the_result_of_coincurve(message, r, s, recovery_id):
    signature = r.to_bytes(32) + s.to_bytes(32) + bytes((recovery_id,))
    assert recover(message, signature) == expected(message, signature)


@pytest.mark.parametrize("message", [b"", MESSAGE[1:], MESSAGE + b"\0"], ids=len)
def test_hash_of_another_length_has_no_signer(message):
    assert recover(message, SIGNATURE) is None


@pytest.mark.parametrize("signature", [b"", SIGNATURE[1:], SIGNATURE + b"\0"], ids=len)
def test_signature_of_another_length_has_no_signer(signature):
    assert recover(MESSAGE, signature) is None
