"""Everything that depends on the hard fork agrees with `FORKS`. A new entry is tested here without any change."""

import re
from pathlib import Path

from primitives.forks import FORKS

ROOT = Path(__file__).parents[2]


def test_explorer_knows_every_precompile():
    source = (ROOT / "node/explorer/static/lib/contracts.js").read_text()
    ranges = re.findall(r"\[(0x\w+)n, (0x\w+)n\]", re.search("PRECOMPILE_RANGES = .*", source)[0])
    known = {address for first, last in ranges for address in range(int(first, 16), int(last, 16) + 1)}
    assert known == {spec.address for spec in FORKS[-1].precompiles.values()}, "update PRECOMPILE_RANGES in contracts.js"
