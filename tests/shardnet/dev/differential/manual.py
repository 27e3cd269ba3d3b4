"""Writes the tables of intended differences and of missing methods into the manual. `make references` runs it."""

import re

from tests.shardnet.dev.differential.forks.intended import INTENDED_ON_FORKS
from tests.shardnet.dev.differential.hardhat_2 import INTENDED_FOR_HARDHAT_2
from tests.shardnet.dev.differential.intended import INTENDED, Intended
from tests.shardnet.dev.differential.methods import UNSERVED
from tools.references.methods import PAGE


def _differences(table: list[Intended]) -> list[str]:
    return ["|difference|reason|cost of removing it|", "|-|-|-|", *(f"|{row.difference}|{row.reason}|{row.cost}|" for row in table)]


_MISSING = [f"|{', '.join(f'`{name}`' for name in names.split())}|{alternative}|" for names, alternative in UNSERVED.items()]
_TABLES = {
    "differences": _differences(INTENDED),
    "differences from Hardhat 2": _differences(INTENDED_FOR_HARDHAT_2),
    "differences on forks": _differences(INTENDED_ON_FORKS),
    "missing methods": ["|missing method|alternative|", "|-|-|", *_MISSING],
}


def rendered(page: str) -> str:
    """Return the page with its tables of differences regenerated."""
    for name, table in _TABLES.items():
        begin, end = f"<!-- {name}: made by make references -->", f"<!-- end of {name} -->"
        before, _, after = re.split(f"(?s)({begin}.*?{end})", page)
        page = before + "\n".join([begin, *table, end]) + after
    return page


if __name__ == "__main__":
    PAGE.write_text(rendered(PAGE.read_text()))
