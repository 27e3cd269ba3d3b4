"""The forms in which users save a state dump. --load-state and --state read those that --alloc reads."""

import gzip
import json

import pytest

from primitives.errors import StartupRefused
from shardnet.dev.files import dump_file
from shardnet.dev.files.anvil_state import describe_lost_history
from shardnet.dev.files.dump_file import read_dump

DUMP = json.dumps({"accounts": {"0x" + "ab" * 20: {"nonce": 0, "balance": "0x64"}}})
RESULT = "0x" + gzip.compress(DUMP.encode()).hex()
FORMS = {
    "byte-order mark": DUMP.encode("utf-8-sig"),
    "UTF-16": DUMP.encode("utf-16"),
    "gzip": gzip.compress(DUMP.encode()),
    "hex": RESULT.encode(),
    "cast in PowerShell": f'"{RESULT}"\r\n'.encode("utf-16"),
    "curl": json.dumps({"jsonrpc": "2.0", "result": RESULT, "id": 1}, indent=2).encode(),
}


@pytest.mark.parametrize("form", FORMS)
def test_each_form_gives_the_same_json_and_the_warning_about_history(tmp_path, form):
    path = tmp_path / "dump"
    path.write_bytes(FORMS[form])
    assert read_dump(path, "--load-state") == DUMP.encode()
    assert "loads only its accounts" in describe_lost_history(path)


def test_huge_file_is_rejected_without_reading_it(tmp_path):
    with (tmp_path / "dump").open("wb") as file:
        file.truncate(100 * 1024**3)
    with pytest.raises(StartupRefused, match="holds over 1,073,741,824 bytes: give --load-state a dump"):
        read_dump(tmp_path / "dump", "--load-state")


def test_limit_applies_after_decompression_but_not_to_own_files(tmp_path, monkeypatch):
    monkeypatch.setattr(dump_file, "FILE_BYTES_MAX", 1000)
    own = b'{"block":null,"accounts":{}}'.ljust(2000)
    path = tmp_path / "dump"
    path.write_bytes(own)
    assert read_dump(path, "--state") == own
    path.write_bytes(gzip.compress(own))
    with pytest.raises(StartupRefused, match="holds over 1,000 bytes"):
        read_dump(path, "--state")
