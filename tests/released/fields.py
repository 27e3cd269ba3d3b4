"""The list of all declared results and their fields, with types. Unlike a record, it needs no story that gives each field a value.

    .venv/bin/python -m tests.released.fields

adds the new fields to `fields.txt`. It never removes a line. Remove one by hand only if no release has had that field.
"""

from __future__ import annotations

import re
from pathlib import Path

from node.rpc.methods.schemas import Schema, result_schemas
from tools.references.results import link_to_type

LIST = Path(__file__).parent / "fields.txt"


def listed() -> set[str]:
    return set(LIST.read_text().splitlines())


def current() -> set[str]:
    """Return one line for the result of each method, and one for each field of each record."""
    by_method, by_record = result_schemas()
    lines = {f"{method}: {_type(schema)}" for method, schema in by_method.items()}
    for record, schema in by_record.items():
        for field, described in schema["properties"].items():
            mark = "" if field in schema["required"] else "?"
            lines.add(f"{record}.{field}{mark}: {_type(described)}")
    return lines


def _type(schema: Schema) -> str:
    return re.sub(r"\[(\w+)\]\(#\w+\)", r"\1", link_to_type(schema))


if __name__ == "__main__":
    LIST.write_text("".join(f"{line}\n" for line in sorted(listed() | current())))
