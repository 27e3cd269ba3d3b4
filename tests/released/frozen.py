"""The hashes of all records and archives. Their list only grows."""

import hashlib
from pathlib import Path

from tests.released.changes import frozen_part
from tests.released.kept import CHANGES, DATA, RECORDS

HASHES = Path(__file__).parent / "frozen.txt"


def listed() -> list[str]:
    return HASHES.read_text().splitlines()


def current() -> list[str]:
    """Return a line with the path and hash of each file. The hash of a `changes.txt` leaves out its corrections."""
    lines = []
    for path in sorted((*RECORDS.glob("*/[!.]*"), *DATA.glob("[!.]*"))):
        content = frozen_part(path.read_text()).encode() if path.name == CHANGES else path.read_bytes()
        lines.append(f"{path.relative_to(HASHES.parent).as_posix()} {hashlib.sha256(content).hexdigest()}")
    return lines


def add_new_files() -> None:
    """List the files that have no hash yet."""
    by_path = {line.split()[0]: line for line in (*current(), *listed())}
    HASHES.write_text("".join(f"{line}\n" for line in sorted(by_path.values())))
