"""Writes the tables of intended differences into the manual. `make references` runs it."""

import re

from tests.shardnet.dev.differential.forks.intended import INTENDED_ON_FORKS
from tests.shardnet.dev.differential.intended import INTENDED
from tools.references.methods import PAGE

_TABLES = {"differences": INTENDED, "differences on forks": INTENDED_ON_FORKS}


def rendered(page: str) -> str:
    """Return the page with its tables of differences regenerated."""
    for name, table in _TABLES.items():
        begin, end = f"<!-- {name}: made by make references -->", f"<!-- end of {name} -->"
        rows = [f"|{row.difference}|{row.reason}|{row.cost}|" for row in table]
        before, _, after = re.split(f"(?s)({begin}.*?{end})", page)
        page = before + "\n".join([begin, "|difference|reason|cost of removing it|", "|-|-|-|", *rows, end]) + after
    return page


if __name__ == "__main__":
    PAGE.write_text(rendered(PAGE.read_text()))
