"""The reference of the npm package `shardnet-kit`: its entry points, and the signatures and comments of their .d.ts files."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from pathlib import Path
from textwrap import fill

from tools.references.markdown import page, table
from tools.references.typescript import Declaration, DeclarationError, read_module

KIT = Path(__file__).parents[2] / "shardnet" / "kit"
FILES = {
    "./compiled/*": (
        'import token from "shardnet-kit/compiled/ShardToken.json" with { type: "json" };',
        "The [artifacts](../../shardnet/kit/compiled) of the standard tokens and the adapters.",
    ),
    "./contracts/*": (
        'import {ShardApp} from "shardnet-kit/contracts/ShardApp.sol";',
        "The [Solidity sources](../../shardnet/kit/contracts), for your contracts and forge tests.",
    ),
    "./package.json": ('import manifest from "shardnet-kit/package.json" with { type: "json" };', "The package's manifest."),
}
"""An import line and a description for each entry point that exports files, and so has no declarations."""
_GROUPS = {"Functions": ("function",), "Classes": ("class",), "Constants": ("const",), "Types": ("interface", "type")}
_INTRO = """The npm package [`shardnet-kit`](../../shardnet/kit/README.md) has the entry points below. It needs viem, which defines the
types that are not on this page, such as `Client`, `Hash` and `Abi`. The [guide](../guide/developing.md) has examples."""
_JSON = "These entry points export files. Node.js imports JSON from version 20.10."
_ABI = re.compile(r"^(const \w+Abi): (?:ParseAbi<|readonly )\[.*", re.DOTALL)
"""The signature of an ABI, whose type repeats every entry. The page shortens it."""

Names = dict[str, Declaration]


def _link(declaration: Declaration) -> str:
    return f"[`{declaration.name}`](#{declaration.kind}-{declaration.name.lower()})"


def _links(title: str, declarations: Iterable[Declaration]) -> str:
    links = ", ".join(map(_link, declarations))
    return links and fill(f"{title}: {links}.", 140, break_on_hyphens=False)


def _prose(declaration: Declaration) -> str:
    """Return the description, with a link for each path of a Solidity file."""
    return re.sub(r"`(contracts/[\w/]+\.sol)`", r"[`\1`](../../shardnet/kit/\1)", declaration.description)


def _section(heading: str, declaration: Declaration, names: Names) -> Iterator[str]:
    properties = [each for each in declaration.members if each.kind == "property"]
    signature = _ABI.sub(r"\1: Abi", declaration.signature)
    yield heading
    yield f"```ts\n{signature}\n```"
    yield "\n".join(fill(line, 140, break_on_hyphens=False) for line in _prose(declaration).splitlines())
    if properties:
        yield table(("property", "meaning"), ((f"`{each.signature}`", _prose(each)) for each in properties))
    words = dict.fromkeys(re.findall(r"\b[A-Z]\w+|(?<=typeof )\w+", " ".join([signature, *(each.signature for each in properties)])))
    yield _links("See", (names[word] for word in words if word in names and word != declaration.name))
    for member in declaration.members:
        if member.kind == "method":
            yield from _section(f"#### `{declaration.name}.{member.name}`", member, names)


def _exports(path: Path, entry_points: Collection[Path]) -> tuple[list[Declaration], list[Path]]:
    """Return what a file declares or re-exports, and the other entry points that it re-exports, which have their own sections."""
    module = read_module(path)
    declarations = list(module.declarations)
    included = [each for each in module.reexported if each in entry_points]
    for other in module.reexported:
        if other not in entry_points:
            more_declarations, more_included = _exports(other, entry_points)
            declarations += more_declarations
            included += more_included
    return declarations, included


def _entry_point(path: Path, specifiers: dict[Path, str], names: Names) -> Iterator[str]:
    summary = read_module(path).summary
    if not summary:
        raise DeclarationError(f"{path.name}:1: the entry point has no description: open the file with a // comment")
    declarations, included = _exports(path, specifiers)
    groups = {title: [each for each in declarations if each.kind in kinds] for title, kinds in _GROUPS.items()}
    values = ", ".join(each.name for title, group in groups.items() if title != "Types" for each in group)
    line = f'import {{ {values} }} from "{specifiers[path]}";'
    if len(line) > 140:
        line = f'import {{\n{fill(values, 139, initial_indent="  ", subsequent_indent="  ")},\n}} from "{specifiers[path]}";'
    yield f"## `{specifiers[path]}`"
    yield f"```js\n{line}\n```"
    yield summary
    for other in included:
        yield f"It also exports everything in [`{specifiers[other]}`](#{specifiers[other].replace('/', '')})."
    yield from (_links(title, group) for title, group in groups.items())
    for group in groups.values():
        for each in group:
            yield from _section(f"### {each.kind} `{each.name}`", each, names)


def render(kit: Path = KIT) -> str:
    """Return the page. Raise `DeclarationError` if it would omit an entry point, an export or a member, or a description of one."""
    package = json.loads((kit / "package.json").read_text())
    specifiers = {}
    files = []
    for subpath, target in package["exports"].items():
        specifier = package["name"] + subpath.removeprefix(".")
        if isinstance(target, dict) and "types" in target:
            specifiers[kit / target["types"]] = specifier
        elif subpath in FILES:
            files.append((f"`{specifier}`", FILES[subpath][1], f"`{FILES[subpath][0]}`"))
        else:
            raise DeclarationError(f"package.json: {subpath} has no `types`: add them, or list it in tools/references/javascript_api.py")
    declarations = [each for path in specifiers for each in _exports(path, specifiers)[0]]
    for name, count in Counter(each.name for each in declarations).items():
        if count > 1:
            raise DeclarationError(f"`{name}` is exported {count} times: give it one declaration, in a file that is re-exported once")
    names = {each.name: each for each in declarations}
    sections = (block for path in specifiers for block in _entry_point(path, specifiers, names))
    contents = [f"- [`{specifier}`](#{specifier.replace('/', '')})" for specifier in specifiers.values()]
    listed = "\n".join([*contents, "- [Files](#files)"])
    return page("# JavaScript API", _INTRO, listed, *sections, "## Files", _JSON, table(("entry point", "content", "import"), files))
