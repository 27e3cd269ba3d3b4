"""Groth16 on the rollup's circuit, checked by our verifier and by snarkjs."""

import json
import subprocess

import pytest
from py_arkworks_bls12381 import G1Point

from shardnet.apps.zk.proving.groth16 import G1_BYTES, LoadedKey, decode_point, encode_points, verify
from shardnet.apps.zk.proving.key_file import read_key
from shardnet.apps.zk.rules.circuit import trace_of
from shardnet.apps.zk.rules.constraints import FIELD
from shardnet.apps.zk.rules.operations import TRANSFER
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.apps.zk.keys import shared_key
from tests.shardnet.apps.zk.rules.accounts import ALICE, MALLORY, funded, signed
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def proven():
    """A verifying key, public inputs and their proof."""
    key, batch = LoadedKey(read_key(shared_key(1), 1)), funded().batch([signed(TRANSFER, ALICE, MALLORY, amount=5, fee=1)], 1)
    return key.verifying, list(batch.inputs()), key.prove(trace_of(batch))


def test_proof_is_valid_for_its_inputs_only(proven):
    verifying, inputs, proof = proven
    assert verify(verifying, inputs, proof)
    for at in range(len(inputs)):
        for step in (1, FIELD):
            assert not verify(verifying, [*inputs[:at], inputs[at] + step, *inputs[at + 1 :]], proof)


def outside_subgroup():
    for x in range(1, 99):
        try:
            point = G1Point.from_compressed_bytes_unchecked((1 << 383 | x).to_bytes(48))
        except ValueError:
            continue
        if not point.is_in_subgroup():
            return encode_points(point)
    raise AssertionError


def test_changed_or_malformed_proof_is_invalid(proven):
    verifying, inputs, proof = proven
    a, b, c = proof[:G1_BYTES], proof[G1_BYTES:-G1_BYTES], proof[-G1_BYTES:]
    flipped = [proof[:at] + bytes([proof[at] ^ 1]) + proof[at + 1 :] for at in range(0, len(proof), 31)]
    for changed in (c + b + a, bytes(len(proof)), b"", proof + b"\0", *flipped):
        assert not verify(verifying, inputs, changed)


def test_point_outside_subgroup_does_not_decode():
    with pytest.raises(ValueError):  # noqa: PT011 (the text is arkworks')
        decode_point(outside_subgroup())


def for_snarkjs(point):
    data = point.to_xy_bytes_be()
    numbers = [str(int.from_bytes(data[at : at + 48])) for at in range(0, len(data), 48)]
    return [*numbers, "1"] if len(numbers) == 2 else [numbers[:2], numbers[2:], ["1", "0"]]


def snarkjs_accepts(folder, verifying, inputs, proof):
    alpha, beta, gamma, delta, *points = map(decode_point, (verifying[0][:G1_BYTES], verifying[0][G1_BYTES:], *verifying[1:]))
    scheme = {"protocol": "groth16", "curve": "bls12381"}
    named = {"vk_alpha_1": -alpha, "vk_beta_2": beta, "vk_gamma_2": -gamma, "vk_delta_2": -delta}
    key = {name: for_snarkjs(point) for name, point in named.items()} | {"nPublic": len(inputs), "IC": list(map(for_snarkjs, points))}
    parts = {"pi_a": proof[:G1_BYTES], "pi_b": proof[G1_BYTES:-G1_BYTES], "pi_c": proof[-G1_BYTES:]}
    files = {
        "key.json": scheme | key,
        "public.json": list(map(str, inputs)),
        "proof.json": scheme | {name: for_snarkjs(decode_point(data)) for name, data in parts.items()},
    }
    for name, content in files.items():
        (folder / name).write_text(json.dumps(content))
    command = ["node", PACKAGES / ".bin" / "snarkjs", "groth16", "verify", *files]
    result = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS)
    assert ("OK!" if result.returncode == 0 else "Invalid proof") in result.stdout, result
    return result.returncode == 0


def test_snarkjs_accepts_our_proof_and_rejects_changed_ones(proven, tmp_path):
    require_installed("snarkjs", PACKAGES / "snarkjs")
    verifying, inputs, proof = proven
    moved = proof[:-G1_BYTES] + encode_points(decode_point(proof[-G1_BYTES:]) + G1Point())
    assert snarkjs_accepts(tmp_path, verifying, inputs, proof)
    assert not snarkjs_accepts(tmp_path, verifying, inputs, moved)
    assert not snarkjs_accepts(tmp_path, verifying, [*inputs[:2], inputs[2] + 1], proof)
