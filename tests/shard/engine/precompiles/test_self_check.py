"""The startup self-check runs every precompile, and names a broken one."""

import dataclasses

import pytest

from primitives.errors import StartupRefused
from shard.engine.precompiles import self_check
from shard.engine.precompiles.self_check import PRECOMPILES
from tests.shard.engine.precompiles.support import theirs


def check_with(monkeypatch, runs):
    changed = {address: dataclasses.replace(PRECOMPILES[address], run=run) for address, run in runs.items()}
    monkeypatch.setattr(self_check, "PRECOMPILES", PRECOMPILES | changed)
    self_check.check_precompiles.__wrapped__()


def test_self_check_passes_with_py_evm_precompiles(monkeypatch):
    # the library's BLS12-381 and KZG take seconds
    check_with(monkeypatch, {address: lambda data, _, address=address: theirs(address, data)[0] for address in range(1, 10)})


@pytest.mark.parametrize("address", PRECOMPILES)
def test_wrong_precompile_result_prevents_startup(monkeypatch, address):
    with pytest.raises(StartupRefused, match=f"{address:#04x} .* returns a wrong result on this machine: install shardnet again"):
        check_with(monkeypatch, {address: lambda data, meter: b"wrong"})


def test_verifier_that_accepts_every_signature_prevents_startup(monkeypatch):
    with pytest.raises(StartupRefused, match=r"0x100 .* accepts an invalid signature"):
        check_with(monkeypatch, {0x100: lambda data, meter: (1).to_bytes(32, "big")})


def test_missing_hash_algorithm_prevents_startup(monkeypatch):
    def unsupported(data, meter):
        raise ValueError("unsupported hash type")

    with pytest.raises(StartupRefused, match=r"0x03 \(RIPEMD-160\) fails \(unsupported hash type\)"):
        check_with(monkeypatch, {3: unsupported})
