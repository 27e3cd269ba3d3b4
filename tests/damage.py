"""Ways to damage a file or folder, and an older copy to take files from."""

import shutil
from pathlib import Path

from shard.database.files import SYNCED
from shard.database.record_file import read_record

WAYS = ("missing", "empty", "cut", "changed", "older")
DATABASE_FILES = ("CURRENT", "MANIFEST-*", "*.log", "*.ldb", "SYNCED", "LOCK", "LOG", "LOG.old")


def damage(folder: Path, pattern: str, way: str, older: Path) -> None:
    """Damage what `pattern` matches in `folder`. In a matching folder, damage every file. `older` is an earlier copy of `folder`."""
    found = list(folder.glob(pattern))
    assert found, f"nothing matches {pattern} in {folder}"
    if way in ("missing", "older") or (way == "empty" and found[0].is_dir()):
        for path in found:
            _remove(path, keeps_folder=way == "empty")
        for path in older.glob(pattern) if way == "older" else ():
            (shutil.copytree if path.is_dir() else shutil.copy)(path, folder / path.relative_to(older))
        return
    for path in [file for match in found for file in (match.iterdir() if match.is_dir() else [match])]:
        data = bytearray(path.read_bytes())
        if way == "changed" and data:
            data[_middle(path)] ^= 1
        else:
            del data[0 if way == "empty" else _middle(path) :]
        path.write_bytes(data)


def _middle(path: Path) -> int:
    """Return the middle of a file, or of a write-ahead log's synced part. Any power cut may lose the rest, so that would be no damage."""
    size = path.stat().st_size
    number, synced_bytes = read_record(path.with_name(SYNCED)) or (0, 0)
    if path.name == f"{number:06}.log" and synced_bytes:
        size = min(size, synced_bytes)
    return size // 2


def _remove(path: Path, keeps_folder: bool) -> None:
    if not path.is_dir():
        path.unlink()
        return
    shutil.rmtree(path)
    if keeps_folder:
        path.mkdir()


def data_files(folder: Path) -> dict[Path, bytes]:
    """Return the content of all files of the databases under `folder`, except LevelDB's lock and text logs."""
    patterns = ("CURRENT", "MANIFEST-*", "[0-9]*.log", "*.ldb")
    return {path.relative_to(folder): path.read_bytes() for pattern in patterns for path in folder.rglob(pattern)}
