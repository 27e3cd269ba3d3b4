import pytest

from primitives import bls
from primitives.errors import InvalidSignature, SignatureReason

KEYS = [bls.derive_secret_key(bytes([n]) * 32) for n in range(1, 5)]
MESSAGE = b"a message"


@pytest.mark.parametrize("data", [bytes(32), bls.CURVE_ORDER.to_bytes(32, "big"), b"\xff" * 32, b"\1" * 31, b"\1" * 33, b""])
def test_invalid_secret_key_is_rejected(data) -> None:
    with pytest.raises(InvalidSignature) as caught:
        bls.SecretKey(data)
    assert caught.value.reason is SignatureReason.BAD_KEY


def test_key_derivation_is_deterministic_and_rejects_short_seeds() -> None:
    assert bls.derive_secret_key(b"\1" * 32).public_key == KEYS[0].public_key
    assert len({key.public_key for key in KEYS}) == len(KEYS)
    with pytest.raises(InvalidSignature):
        bls.derive_secret_key(b"\1" * 31)


def test_secret_key_repr_hides_the_secret() -> None:
    secret = bytes(range(1, 33))
    key = bls.SecretKey(secret)
    assert key.public_key.hex()[:16] in repr(key)
    assert secret.hex()[:8] not in repr(key)


IDENTITY_KEY = b"\xc0" + bytes(47)
IDENTITY_SIGNATURE = b"\xc0" + bytes(95)


@pytest.mark.parametrize("key", [IDENTITY_KEY, bytes(48), b"\xff" * 48, KEYS[0].public_key[:47], b""])
def test_invalid_public_key_is_rejected_and_never_verifies(key) -> None:
    with pytest.raises(InvalidSignature) as caught:
        bls._public_key_point(key)
    assert caught.value.reason is SignatureReason.BAD_KEY
    assert not bls.verify(key, MESSAGE, KEYS[0].sign(MESSAGE))
    assert not bls.verify_possession(key, KEYS[0].prove_possession())


@pytest.mark.parametrize("signature", [bytes(96), b"\xff" * 96, b"", IDENTITY_SIGNATURE])
def test_invalid_signature_fails_verification(signature) -> None:
    assert not bls.verify(KEYS[0].public_key, MESSAGE, signature)


def test_aggregate_signature_verifies_only_with_all_keys_and_the_same_message() -> None:
    keys = tuple(key.public_key for key in KEYS)
    total = bls.aggregate(tuple(key.sign(MESSAGE) for key in KEYS))
    assert bls.fast_aggregate_verify(keys, MESSAGE, total)
    assert not bls.fast_aggregate_verify(keys[:3], MESSAGE, total)
    assert not bls.fast_aggregate_verify(keys, MESSAGE + b".", total)
    assert not bls.fast_aggregate_verify((), MESSAGE, total)
    for bad in ((), (b"\xff" * 96,), (IDENTITY_SIGNATURE[:95] + b"\1",), (total, bytes(96))):
        with pytest.raises(InvalidSignature) as caught:
            bls.aggregate(bad)
        assert caught.value.reason is SignatureReason.BAD_SIGNATURE


def test_aggregate_verification_fails_for_keys_that_sum_to_the_identity() -> None:
    value = 12345
    keys = [bls.SecretKey(number.to_bytes(32, "big")) for number in (value, bls.CURVE_ORDER - value)]
    public_keys = tuple(key.public_key for key in keys)
    assert not bls.fast_aggregate_verify(public_keys, MESSAGE, IDENTITY_SIGNATURE)
    assert not bls.fast_aggregate_verify(public_keys, MESSAGE, bls.aggregate(tuple(key.sign(MESSAGE) for key in keys)))
    with_another = tuple(key.sign(MESSAGE) for key in (*keys, KEYS[0]))
    assert bls.fast_aggregate_verify((*public_keys, KEYS[0].public_key), MESSAGE, bls.aggregate(with_another))


def test_proof_of_possession_and_message_signature_are_not_interchangeable() -> None:
    key, other = KEYS[:2]
    assert bls.verify_possession(key.public_key, key.prove_possession())
    assert not bls.verify_possession(other.public_key, key.prove_possession())
    assert not bls.verify_possession(key.public_key, key.sign(key.public_key))
    assert not bls.verify(key.public_key, key.public_key, key.prove_possession())


def test_own_aggregate_is_verified_without_decoding_it(monkeypatch) -> None:
    signature = bls.aggregate(tuple(key.sign(b"aggregated here") for key in KEYS))
    keys = tuple(key.public_key for key in KEYS)
    monkeypatch.setattr(bls, "BlstP2Element", None)
    assert bls.fast_aggregate_verify(keys, b"aggregated here", signature)
    assert not bls.fast_aggregate_verify(keys[1:], b"aggregated here", signature)
