"""Stores a proving key in a file. A checksum detects damage, or a key made for another circuit version or batch size."""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import os
from pathlib import Path

import msgspec

from primitives.errors import UserError
from primitives.support.disks import disk_remedy
from shard.database.fsync import fsync
from shard.database.locks import take_lock
from shardnet.apps.zk.proving.groth16 import ProvingKey
from shardnet.apps.zk.rules.versions import CIRCUIT_VERSION

_CHECKSUM_BYTES = 32


class UnusableKey(UserError):
    """Raised when a proving key is missing or damaged, or cannot be written."""


def key_path(folder: Path, slots: int, version: int = CIRCUIT_VERSION) -> Path:
    """Return the path of the proving key for a version of the circuit and for batches of `slots` operations."""
    return folder / f"circuit-{version}-slots-{slots}.key"


def _checksum(slots: int, version: int, body: bytes | memoryview) -> bytes:
    checksum = hashlib.sha256(f"shardnet zk circuit {version} with {slots} slots\n".encode())
    checksum.update(body)
    return checksum.digest()


def write_key(folder: Path, slots: int, key: ProvingKey, version: int = CIRCUIT_VERSION) -> None:
    """Write a proving key atomically and durably. Never overwrite an existing key, because a deployed contract may depend on it."""
    path = key_path(folder, slots, version)
    body = msgspec.msgpack.encode(key)
    draft = path.with_suffix(".new")
    try:
        folder.mkdir(parents=True, exist_ok=True)
        descriptor = os.open(folder, os.O_RDONLY)
        try:
            take_lock(descriptor, fcntl.LOCK_EX, folder)
            if not path.exists():
                with draft.open("wb") as file:
                    file.writelines((_checksum(slots, version, body), body))
                    file.flush()
                    fsync(file.fileno())
                os.replace(draft, path)
            fsync(descriptor)
        finally:
            with contextlib.suppress(OSError):
                draft.unlink()
            os.close(descriptor)
    except OSError as error:
        remedy = disk_remedy(error, "free some space or use another folder")
        raise UnusableKey(f"cannot write the proving key {path} ({error.strerror}): {remedy}") from error


def read_key(folder: Path, slots: int, version: int = CIRCUIT_VERSION) -> ProvingKey:
    """Return the stored key. Raise UnusableKey if it is missing, damaged, or made for another circuit."""
    path = key_path(folder, slots, version)
    remedy = "restore it from a backup, or move it aside and start a new rollup while the users of the old one exit"
    try:
        data = memoryview(path.read_bytes())
    except OSError as error:
        remedy = disk_remedy(error, "restore it, or start a new rollup")
        raise UnusableKey(f"cannot read the proving key {path} ({error.strerror}): {remedy}") from error
    if data[:_CHECKSUM_BYTES] != _checksum(slots, version, data[_CHECKSUM_BYTES:]):
        raise UnusableKey(f"the proving key {path} is damaged: {remedy}")
    return msgspec.msgpack.decode(data[_CHECKSUM_BYTES:], type=ProvingKey)
