"""The proving key's file: damage is detected, and a write is atomic and never replaces a key."""

import errno
import os

import pytest

from shardnet.apps.zk.proving import key_file
from shardnet.apps.zk.proving.groth16 import ProvingKey
from shardnet.apps.zk.proving.key_file import UnusableKey, key_path, read_key, write_key

KEY = ProvingKey([0, 1], [0], b"a", b"b", b"c", [b"verifying"])


def test_key_file_can_be_read_back_and_is_never_overwritten(tmp_path):
    write_key(tmp_path / "new", 4, KEY)
    write_key(tmp_path / "new", 4, KEY._replace(a=b"other"))
    assert read_key(tmp_path / "new", 4) == KEY


def test_every_flipped_byte_and_truncation_is_detected(tmp_path):
    write_key(tmp_path, 4, KEY)
    path = key_path(tmp_path, 4)
    data = path.read_bytes()
    for at in range(len(data)):
        for damaged in (data[:at], data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :], data + bytes(at + 1)):
            path.write_bytes(damaged)
            with pytest.raises(UnusableKey, match="is damaged: restore it"):
                read_key(tmp_path, 4)


@pytest.mark.parametrize(("version", "slots"), [(2, 2), (1, 4)])
def test_key_of_another_circuit_is_not_used_even_if_its_file_is_renamed(tmp_path, version, slots):
    write_key(tmp_path, 4, KEY)
    original = key_path(tmp_path, 4)
    with pytest.raises(UnusableKey, match="cannot read"):
        read_key(tmp_path, slots, version)
    original.rename(key_path(tmp_path, slots, version))
    with pytest.raises(UnusableKey, match="is damaged"):
        read_key(tmp_path, slots, version)


def test_failed_key_write_leaves_no_file_and_a_retry_succeeds(tmp_path, monkeypatch):
    def fail(descriptor):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    with monkeypatch.context() as patch:
        patch.setattr(key_file, "fsync", fail)
        with pytest.raises(UnusableKey, match="No space left"):
            write_key(tmp_path, 4, KEY)
    assert not list(tmp_path.iterdir())
    write_key(tmp_path, 4, KEY)
    assert list(tmp_path.iterdir()) == [key_path(tmp_path, 4)]
