"""Writes the generated pages of docs/reference. With --check, it only reports those that are stale."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from pathlib import Path

from tools.references import commands, javascript_api, limits, methods, metrics, providers, python_api, results, settings, wire
from tools.references.typescript import DeclarationError

FOLDER = Path(__file__).parents[2] / "docs" / "reference"
PAGES = {
    "commands.md": commands.render,
    "settings.md": settings.render,
    "metrics.md": metrics.render,
    "limits.md": limits.render,
    "methods.md": methods.render,
    "results.md": results.render,
    "providers.md": providers.render,
    "testing-api.md": python_api.render,
    "javascript-api.md": javascript_api.render,
    "protocol/wire.md": wire.render,
}
HEADER = "<!-- generated from the code by `make references`; do not edit -->\n"


def main(arguments: Sequence[str], folder: Path = FOLDER) -> int:
    """Write or check the pages in `folder`. Return the exit code."""
    try:
        texts = {folder / name: HEADER + render() for name, render in PAGES.items()}
    except DeclarationError as error:
        print(error, file=sys.stderr)
        return 1
    stale = [path for path, text in texts.items() if not path.exists() or path.read_text() != text]
    for path in stale:
        if "--check" in arguments:
            print(f"{path.name} differs from the code: run make references", file=sys.stderr)
        else:
            path.parent.mkdir(exist_ok=True)
            path.write_text(texts[path])
            print(f"wrote {path.name}")
    return int(bool(stale) and "--check" in arguments)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
