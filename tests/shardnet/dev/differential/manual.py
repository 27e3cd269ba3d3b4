"""Writes the intended differences and missing methods into the manual, and their costs into a decision. `make references` runs it."""

import re
from pathlib import Path

from tests.shardnet.dev.differential.forks.intended import INTENDED_ON_FORKS
from tests.shardnet.dev.differential.hardhat_2 import INTENDED_FOR_HARDHAT_2
from tests.shardnet.dev.differential.intended import INTENDED
from tests.shardnet.dev.differential.methods import UNSERVED
from tools.references.markdown import table
from tools.references.methods import PAGE

DECISION = Path(__file__).parents[4] / "docs/contributing/decisions/development-controls.md"
_ROWS = {"differences": INTENDED, "differences from Hardhat 2": INTENDED_FOR_HARDHAT_2, "differences on forks": INTENDED_ON_FORKS}
_DIFFERENCES = {
    name: table(("subject", "difference", "reason"), ((row.subject, row.difference, row.reason) for row in rows))
    for name, rows in _ROWS.items()
}
_COSTS = {name: table(("subject", "cost of removing it"), ((row.subject, row.cost) for row in rows)) for name, rows in _ROWS.items()}
_MISSING = [(", ".join(f"`{name}`" for name in names.split()), alternative) for names, alternative in UNSERVED.items()]
TABLES = {PAGE: _DIFFERENCES | {"missing methods": table(("missing method", "alternative"), _MISSING)}, DECISION: _COSTS}
"""The generated tables of each page, by the name in the comments that enclose them."""


def rendered(path: Path) -> str:
    """Return the text of a page with its tables regenerated."""
    page = path.read_text()
    for name, text in TABLES[path].items():
        begin, end = f"<!-- {name}: made by make references -->", f"<!-- end of {name} -->"
        before, _, after = re.split(f"(?s)({begin}.*?{end})", page)
        page = f"{before}{begin}\n{text}\n{end}{after}"
    return page


if __name__ == "__main__":
    for each in TABLES:
        each.write_text(rendered(each))
