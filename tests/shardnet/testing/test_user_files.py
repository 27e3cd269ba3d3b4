"""A user's file runs as a module, and a mistake in it is reported with its line."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from primitives.errors import InvalidConfig, UserError
from shardnet.testing.user_files import blaming, load_file


@pytest.fixture
def path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", list(sys.path))
    yield Path("workload.py")
    sys.modules.pop("prices_beside", None)


def test_a_file_can_use_dataclasses_and_the_modules_beside_it(path: Path) -> None:
    Path("prices_beside.py").write_text("PRICE = 7\n")
    imports = "from __future__ import annotations\nfrom dataclasses import dataclass\nfrom prices_beside import PRICE\n"
    path.write_text(imports + "@dataclass\nclass Seat:\n    price: int = PRICE\n")
    assert load_file(path).Seat().price == 7


def test_each_load_is_a_new_module_that_replaces_no_installed_one(path: Path) -> None:
    installed = sys.modules["token"]
    Path("token.py").write_text("count: int = 1\n")
    load_file(Path("token.py")).count = 2
    module = load_file(Path("token.py"))
    assert (module.count, module.__annotations__) == (1, {"count": int})
    assert sys.modules["token"] is installed


@pytest.mark.parametrize(
    ("source", "message"),
    [
        (b"x = 1\ndef f(:\n", "workload.py, line 2: SyntaxError: "),
        (b"x = 1\n\ny = z\n", "workload.py, line 3: NameError: name 'z' is not defined"),
        (b"import json\ndef f():\n    json.loads('')\nf()\n", "workload.py, line 3: JSONDecodeError: Expecting value"),
        (b"raise ValueError('two\\nlines')\n", "workload.py, line 1: ValueError: two lines"),
        (b"import sys\nsys.exit(0)\n", "workload.py, line 2: SystemExit: 0"),
        (b"\0\xff", "workload.py: "),
        (None, "workload.py cannot be read (No such file or directory)"),
    ],
)
def test_a_mistake_is_reported_once_with_its_innermost_line(path: Path, source: bytes | None, message: str) -> None:
    if source is not None:
        path.write_bytes(source)
    with pytest.raises(UserError) as raised, blaming(path):
        load_file(path)
    assert str(raised.value).startswith(message)


def test_our_own_error_keeps_its_sentence_and_exit_code(path: Path) -> None:
    path.write_text("def fail(error):\n    raise error\n")
    with pytest.raises(UserError, match=r"^workload\.py, line 2: option --rate: lower it$") as raised, blaming(path):
        load_file(path).fail(InvalidConfig("--rate", "lower it"))
    assert raised.value.exit_code == 2


def test_the_file_is_not_blamed_for_other_code_an_interruption_or_a_closed_output(path: Path) -> None:
    path.write_text("def fail(error):\n    raise error\n")
    with pytest.raises(KeyError), blaming(path):
        raise KeyError("ours")
    for kind in (KeyboardInterrupt, BrokenPipeError):
        with pytest.raises(kind), blaming(path):
            load_file(path).fail(kind())
