"""Tests of the JavaScript reference: it covers the whole kit, and its generator refuses what it would omit."""

import json
import re
import shutil
import subprocess
from functools import partial
from pathlib import Path

import pytest

from tests.e2e.clients import PACKAGES, require_installed
from tests.waiting import HANG_TIMEOUT_SECONDS
from tools.references.__main__ import PAGES, main
from tools.references.javascript_api import KIT, render
from tools.references.typescript import DeclarationError

PAGE = render()
EXPORTS = json.loads((KIT / "package.json").read_text())["exports"]


@pytest.fixture
def kit(tmp_path: Path) -> Path:
    """Return a copy of the kit's declarations, whose adapters.d.ts a test may replace."""
    shutil.copytree(KIT / "src", tmp_path / "src")
    shutil.copy(KIT / "package.json", tmp_path)
    return tmp_path


def section(heading: str) -> str:
    """Return the page's text from a heading to the next one of its level or above."""
    level = heading.index(" ")
    return re.split(rf"\n#{{1,{level}}} ", PAGE.split(f"\n{heading}\n")[1])[0]


def members(heading: str) -> set[str]:
    return set(re.findall(r"^(?:\|`|#### `\w+\.)(\w+)", section(heading), re.MULTILINE))


def node(folder: Path, script: str) -> object:
    words = ["node", "--input-type=module", "-e", script]
    return json.loads(subprocess.check_output(words, cwd=folder, timeout=HANG_TIMEOUT_SECONDS))


@pytest.mark.parametrize("subpath", [subpath for subpath, target in EXPORTS.items() if isinstance(target, dict)])
def test_page_has_exactly_the_values_that_an_entry_point_exports(subpath: str) -> None:
    """This reads the .js file, so it needs no Node.js. Entry points only re-export."""
    code = re.sub(r'//.*|export \* from "./node-actions.js";', "", (KIT / EXPORTS[subpath]["default"]).read_text())
    reexport = r'export \{([\w, ]+)\} from "[^"]+";'
    assert re.sub(reexport, "", code).strip() == ""
    exported = sorted(re.findall(r"\w+", " ".join(re.findall(reexport, code))))
    text = section(f"## `shardnet-kit{subpath[1:]}`")
    assert sorted(re.findall(r"^### (?:function|class|const) `(\w+)`", text, re.MULTILINE)) == exported
    assert sorted(re.findall(r"\w+", re.findall(r"import \{(.*?)\}", text, re.DOTALL)[0])) == exported


def test_page_has_every_description_of_every_declaration_file() -> None:
    page = " ".join(re.sub(r"\[(`[^`]+`)\]\([^)]*\)", r"\1", PAGE).split())
    comments = [each for path in KIT.glob("src/*.d.ts") for each in re.findall(r"/\*\*(.*?)\*/", path.read_text(), re.DOTALL)]
    assert len(comments) > 100
    assert [each for each in comments if " ".join(re.sub(r"\n +\*", " ", each).split()) not in page] == []


@pytest.mark.release
def test_import_lines_run_and_the_page_has_the_exports_and_network_members_that_node_finds() -> None:
    require_installed("viem", PACKAGES / "viem")
    imports = "\n".join(re.findall(r'import (?:\{\s[^}]*\}|\w+) from "[^;]*;', PAGE))
    assert imports.count("import ") == len(EXPORTS) - 1, "only the import of Solidity is left out"
    script = """
        const results = { shard_getNetwork: { shardCount: "0x1" }, eth_chainId: "0x1" };
        globalThis.fetch = async (_, { body }) => Response.json({ result: results[JSON.parse(body).method] });
        console.log(JSON.stringify([await import("shardnet-kit"), await connect()].map(Object.keys)));
    """
    values = re.findall(r"^### (?:function|class|const) `(\w+)`", PAGE, re.MULTILINE)
    assert [set(names) for names in node(KIT, imports + script)] == [set(values), members("### interface `Network`")]


def test_solidity_import_names_a_contract_of_the_kit() -> None:
    ((name, path),) = re.findall(r'import \{(\w+)\} from "shardnet-kit/([\w/]+\.sol)"', PAGE)
    assert f"contract {name} " in (KIT / path).read_text()


def test_brackets_in_strings_and_types_do_not_end_a_declaration(kit: Path) -> None:
    (kit / "src/adapters.d.ts").write_text(
        "/** A box. */\n"
        "export interface Box<item extends { id: 1 }> {\n"
        "  /**\n   * Its mark.\n   * It's short.\n   */\n"
        '  readonly mark?: "};" | (() => Message);\n'
        "  /** Open it. */\n"
        "  open(\n    how: { a: 1; b: 2 },\n  ): item;\n"
        "}\n"
    )
    page = render(kit)
    assert "### interface `Box`\n\n```ts\ninterface Box<item extends { id: 1 }>\n```\n\nA box.\n" in page
    assert '|`readonly mark?: "};" \\| (() => Message)`|Its mark. It\'s short.|\n\nSee: [`Message`](#interface-message).\n' in page
    assert "#### `Box.open`\n\n```ts\nopen(\n  how: { a: 1; b: 2 },\n): item\n```\n\nOpen it.\n" in page


@pytest.mark.parametrize(
    ("source", "message"),
    [
        ("\nexport function f(): void;", "adapters.d.ts:2: `export function f(): void;` has no description"),
        ("// A.\nexport type A = 1;", "has no description"),
        ("/** */\nexport type A = 1;", "has no description"),
        ("/** A. */\nexport class A {\n  /** B. */\n  b: 1;\n  c(): 2;\n}", "adapters.d.ts:5: `c(): 2;` has no description"),
        ("/** A. */\nexport enum A { B }", "has an unknown form"),
        ("/** A. */\nexport default function f(): void;", "has an unknown form"),
        ('export { a } from "./system.js";', "has an unknown form"),
        ('export * from "viem";', "has an unknown form"),
        ("/** A. */\ninterface Hidden {}", "has an unknown form"),
        ("/** A. */\nexport const a: 1, b: 2;", "has an unknown form"),
        ("/** A. */\nexport type A = 1\nexport type B = 2;", "has an unknown form"),
        ("/** A. */\nexport interface A {\n  /** B. */\n  b: 1\n  c: 2;\n}", "has an unknown form"),
        ("/** A. */\nexport interface A {\n  /** B. */\n  b: 1\n}", "has an unknown form"),
        ("/** A. */\nexport interface A {\n  /** B. */\n  b: 1;", "has an unknown form"),
        ("/** A. */\nexport type A = (1];", "has an unmatched ]"),
        ("/** A. */\nexport type A = { /** B. */ b: 1 };", "has a description inside its signature"),
        ("/** A. @deprecated */\nexport type A = 1;", "has a JSDoc tag"),
        ("/** A. */\n/** B. */\nexport type A = 1;", "has several"),
        ("/** A. */\n", "the last comment describes nothing"),
        ("/** A. */\nexport function connect(): void;", "`connect` is exported 2 times"),
    ],
)
def test_declaration_that_the_page_would_omit_or_garble_is_refused(kit: Path, source: str, message: str) -> None:
    (kit / "src/adapters.d.ts").write_text(source)
    with pytest.raises(DeclarationError, match=re.escape(message)):
        render(kit)


@pytest.mark.parametrize(
    ("target", "message"),
    [
        ("./src/new.js", "package.json: ./new has no `types`"),
        ({"types": "./src/new.d.ts"}, "new.d.ts:1: the entry point has no description"),
    ],
)
def test_undescribed_entry_point_fails_the_check_with_one_line(kit: Path, target: object, message: str, monkeypatch, capsys) -> None:
    (kit / "src/new.d.ts").write_text("")
    (kit / "package.json").write_text(json.dumps({"name": "shardnet-kit", "exports": EXPORTS | {"./new": target}}))
    monkeypatch.setitem(PAGES, "javascript-api.md", partial(render, kit))
    assert main(["--check"], kit) == 1
    (line,) = capsys.readouterr().err.splitlines()
    assert line.startswith(message)
