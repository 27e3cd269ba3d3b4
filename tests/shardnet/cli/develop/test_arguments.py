"""Compares the arguments of commands with `cast calldata` and with the explorer. `ARGUMENT_SEEDS=50` draws more."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path
from random import Random
from unittest.mock import Mock

import pytest
from eth_abi import encode

from node.explorer.site import FOLDER
from shardnet.cli.develop.abi_arguments import encode_arguments
from shardnet.client.abis.lookup import NotDeployable
from shardnet.client.abis.signatures import parse_signature
from tests.e2e.clients import PACKAGES, require_installed, require_npm
from tests.shardnet.cli.develop.drawn_arguments import draw_case
from tests.waiting import HANG_TIMEOUT_SECONDS

SEEDS = range(int(os.environ.get("ARGUMENT_SEEDS", "1")))
ADDRESS = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
AS_IN_CAST = [
    *(("uint256", text, 10**21) for text in ("1e+21", "1E21", "1000ether", "1000 ether", "1e3ether", "1e12gwei", "0x3e8 ether")),
    *(("uint256", text, 10**9) for text in ("1e-9ether", "1nano", "1 nanoether", "0.000000001ether", "1000000000wei")),
    *(("uint8", text, 17) for text in ("017", "0x11", "0X11", "0o21", "0b10001", "1.7e1", "17 ")),
    ("uint256", "0x1e3", 0x1E3),
    ("int8", "+1", 1),
    ("int256", "-1.5ether", -15 * 10**17),
    ("int256", str(-(2**255)), -(2**255)),
    *(("address", text, ADDRESS) for text in (ADDRESS, ADDRESS[2:], ADDRESS.lower())),
    *(("bytes", text, b"\xab\xcd") for text in ("0xabCD", "abcd")),
    *(("string", text, "a b") for text in ("a b", '"a b"', "'a b'")),
    *(("string", text, text) for text in ("", " a", "it's", '{"a": "\\n"}', "a,b]")),
    ("string", '"a "', "a "),
    ("string", "'\"a\"'", '"a"'),
    *(("string[]", text, ["red", "green"]) for text in ("[red,green,]", "[ red , green ]", '["red", "green"]', "['red','green']")),
    ("string[]", "[it's,f(x),:(,'a,b',\"\"]", ["it's", "f(x)", ":(", "a,b", ""]),
    ("string[]", r"""['a\nb',"C:\dir"]""", [r"a\nb", r"C:\dir"]),
    ("string[][]", "[[],[a],]", [[], ["a"]]),
    ("uint256[2]", "[1 ether, 2gwei,]", [10**18, 2 * 10**9]),
    ("(address,bool,string)[]", f'[({ADDRESS}, true, "a)")]', [(ADDRESS, True, "a)")]),
]
BEYOND_CAST = [
    *(("uint256", text, 1000) for text in ("1_000", "1_000_wei", "0.000_001_gwei", "0x_3e8", "1000.0", "10000e-1", "+1000", " 1000")),
    *(("uint8[]", text, [1, 2]) for text in ('["1","2"]', "[\n 1,\n 2\n]")),
    ("(uint8,string)", "[1,a]", (1, "a")),
    ("(uint8,string)", "(1,f(x,y))", (1, "f(x,y)")),
    ("string[]", r'["say \"no\"\n"]', ['say "no"\n']),
    ("string", "'tis", "'tis"),
    ("bool", "True", True),
]
REFUSED = [
    *(("uint256", text, "not a whole number") for text in ("1e-1", "0x1ether", "1eth", "1.5wei", "_1", "1,000", "--1", "1e", "٣")),
    *(("string[]", text, "not a list") for text in ("[a,,b]", "[,]", "[,a]", "[a,,]", "[[a,b]]", '["a"b]', "['a]")),
    *(("string[]", text, "ambiguous") for text in (r'["a\nb"]', r'["a\",\"b"]', "[f(a,b)]", "[a,\nb]", "[a,\n]")),
    ("string[]", r'["a\"b\ud800"]', "not UTF-8"),
    ("string[2]", "[a,]", "give 2 values"),
    ("(uint8,string)", "(1,)", "not a struct"),
    ("string", "a ", "ends with white space"),
    ("bytes", "", "not a bytes"),
    ("bool", "1", "not a bool"),
    ("address", ADDRESS.replace("C", "c", 1), "wrong case"),
]
LISTED_IN_THE_MANUAL = {
    "digit separator": r"[0-9a-fA-F]_[0-9a-fA-F]",
    "whole number with a fraction or a negative exponent": r"\d\.\d|\d[eE]-\d",
    "sign of an unsigned number": r"\+\d|-0",
    "exponent with a leading zero, or of zero": r"\d[eE]\+?0|\b0+[eE]",
    "quotes": r"[\"']",
    "white space": r"^\s|\s$|[^\S ]|[\])] |[0-9a-fA-Fx] +[,\])]",
    "capital in a bool": r"truE|falsE",
    "brackets in a string": r"f\(",
}
"""Marks of the notations that only we accept. Another one is a square bracket around a struct."""
REFUSED_UNLIKE_CAST = r"ambiguous|ends with white space|wrong case|'[+-]?0[xXob]\w*[.eE].*' is not a whole number"
"""The last is a hexadecimal, octal or binary number with a fraction or an exponent."""


@pytest.fixture(autouse=True)
def without_plain_notation(monkeypatch):
    """Leave out the notation that commands try after a refusal. test_plain_arguments.py tests both together."""
    monkeypatch.setattr("shardnet.cli.develop.abi_arguments.plain_texts", Mock(side_effect=ValueError))


def parameter(kind: str) -> dict:
    return parse_signature(f"f({kind})")["inputs"][0]


def by_command(kind: str, text: str) -> str | None:
    try:
        return encode_arguments([parameter(kind)], [text]).hex()
    except NotDeployable:
        return None


def by_cast(kind: str, text: str) -> str | None:
    # The script in .bin would start Node.js for each call.
    program = next(PACKAGES.glob("@foundry-rs/cast-*/bin/cast"), PACKAGES / ".bin" / "cast")
    require_installed("cast", program)
    done = subprocess.run([program, "calldata", "--", f"f({kind})", text], capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS)
    return None if done.returncode else done.stdout.strip()[10:]


def by_explorer(cases: list[tuple[str, str]], folder: Path) -> list[str | None]:
    require_npm("Node.js")
    shutil.copytree(FOLDER, folder / "static")
    (folder / "package.json").write_text('{"type": "module"}')
    command = ["node", Path(__file__).with_name("explorer_arguments.mjs"), folder / "static"]
    given = json.dumps([(parameter(kind), text) for kind, text in cases])
    return json.loads(
        subprocess.run(command, input=given, stdout=subprocess.PIPE, text=True, check=True, timeout=HANG_TIMEOUT_SECONDS).stdout
    )


def drawn(seed: int, count: int) -> list[tuple[str, str]]:
    """Return drawn cases, without those that may name a test account, which only commands know."""
    random = Random(seed)
    cases = (draw_case(random) for _ in range(count))
    return [(kind, text) for kind, text in cases if "address" not in kind or not re.search(r"(^|[\[(,])\W*\d\d?\W*($|[\]),])", text)]


@pytest.mark.parametrize(("kind", "text", "value"), AS_IN_CAST + BEYOND_CAST)
def test_notation_is_accepted(kind, text, value):
    assert by_command(kind, text) == encode([kind], [value]).hex()


@pytest.mark.parametrize(("kind", "text", "sentence"), REFUSED)
def test_malformed_or_ambiguous_text_is_refused(kind, text, sentence):
    with pytest.raises(NotDeployable, match=sentence):
        encode_arguments([parameter(kind)], [text])


def test_cast_agrees_with_the_tables():
    assert [case for case in AS_IN_CAST if by_cast(*case[:2]) != by_command(*case[:2])] == []
    assert [case for case in BEYOND_CAST if by_cast(*case[:2]) is not None] == []


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_drawn_arguments_encode_as_in_cast_or_are_refused(seed):
    results = [(kind, text, by_command(kind, text), by_cast(kind, text)) for kind, text in drawn(seed, 400)]
    assert [(kind, text) for kind, text, ours, cast in results if None not in (ours, cast) and ours != cast] == []
    for kind, text, ours, cast in results:
        if ours is None and cast is not None:
            with pytest.raises(NotDeployable, match=REFUSED_UNLIKE_CAST):
                encode_arguments([parameter(kind)], [text])
        if ours is not None and cast is None:
            assert re.search("|".join(LISTED_IN_THE_MANUAL.values()), text) or text.count("(") < kind.count("("), (kind, text)
    outcomes = [(ours is None, cast is None) for _, _, ours, cast in results]
    assert min(outcomes.count((True, True)), outcomes.count((False, False))) > len(results) // 5


@pytest.mark.parametrize("seed", SEEDS)
def test_explorer_encodes_and_refuses_like_the_commands(seed, tmp_path):
    cases = [case[:2] for case in AS_IN_CAST + BEYOND_CAST + REFUSED] + drawn(seed, 2000)
    assert [case for case, encoded in zip(cases, by_explorer(cases, tmp_path), strict=True) if encoded != by_command(*case)] == []
