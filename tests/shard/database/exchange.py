"""Verify a database that other builds of LevelDB wrote, and add to it: `python -m tests.shard.database.exchange FOLDER`.

tools/check_install.sh runs this in turn with plyvel and with each of its forks.
"""

import sys
from pathlib import Path

from shard.database import level

ITEMS = 12_000
"""Items per turn. They exceed the write buffer, so a turn leaves both compressed tables and a log."""
TURNS = b"turns"


def items_of(turn: int) -> list[tuple[bytes, bytes]]:
    return [(b"%02d-%06d" % (turn, number), b"%04d%06d" % (turn, number) * 100) for number in range(ITEMS)]


def take_turn(folder: Path) -> int:
    database = level.LevelDatabase(folder)
    turns = int(database.get(TURNS) or b"0")
    written = [item for turn in range(turns) for item in items_of(turn)]
    assert list(database.iterate(b"0", b":")) == written
    assert all(database.get(key) == value for key, value in written[::7])
    new = items_of(turns)
    for start in range(0, ITEMS, 500):
        database.write_batch(new[start : start + 500], sync=False)
    database.write_batch([(TURNS, b"%d" % (turns + 1))], sync=True)
    database.close()
    return turns


if __name__ == "__main__":
    earlier = take_turn(Path(sys.argv[1]))
    library = Path(level.plyvel.__file__).parent
    installed = next(library.parent.glob("plyvel*.dist-info")).name.removesuffix(".dist-info")
    print(f"{installed} read {earlier * ITEMS} items and wrote {ITEMS}")
