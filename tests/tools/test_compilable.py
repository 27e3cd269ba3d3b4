"""The plain classes that mypyc gets in place of dataclasses behave the same. `make compiled` itself compares simulation digests."""

import dataclasses
import importlib
import inspect
import operator
import sys
import types
from pathlib import Path

import pytest

from tools.compilable import compilable
from tools.compiled import COMPILED, ROOT, is_compiled

HEAD = "from __future__ import annotations\nfrom dataclasses import dataclass, field\nfrom functools import cached_property\n"
HEAD += "from collections import deque\nfrom typing import Annotated, ClassVar, Generic, TypeVar\n"
HEAD += "from primitives.ssz import Container, Bits, ByteList, Repeated, Uint8, Uint64\nOutcome = TypeVar('Outcome')\n"


def run(monkeypatch: pytest.MonkeyPatch, source: str) -> types.ModuleType:
    """Execute source as a module. `frozen` is removed, because without compilation it would block the generated constructor."""
    module = types.ModuleType("written_out")
    monkeypatch.setitem(sys.modules, module.__name__, module)
    exec(source.replace("(frozen=True)", "(eq=False)").replace("(frozen=True, eq=False)", "(eq=False)"), module.__dict__)
    return module


def taken() -> list[str]:
    """Return the sources that are compiled."""
    paths = sorted(path for pattern in COMPILED for path in ROOT.glob(pattern))
    return [name for path in paths if is_compiled(name := str(path.relative_to(ROOT)), path.read_text())]


@pytest.mark.parametrize(
    ("told", "expected"),
    [
        ("@dataclass(slots=True)", "@dataclass"),
        ("@dataclass(frozen=True, slots=True)", "@dataclass(frozen=True)"),
        ("@dataclass(frozen=True, slots=True, order=True)", "@dataclass(frozen=True)"),
        ("@dataclass(slots=True, eq=False)", "@dataclass(eq=False)"),
        ("@dataclass", "@dataclass"),
        ("@make(slots=True)", "@make(slots=True)"),
    ],
)
def test_transform_removes_slots_from_dataclass_decorators(told: str, expected: str) -> None:
    assert compilable(f"{told}\nclass Block:\n    slots: int = 0\n").splitlines()[0] == expected


FROZEN = """
@dataclass(frozen=True, slots=True, order=True)
class Place:
    epoch: int
    view: int = 3
    name: str = "x"
"""


def test_generated_init_eq_and_hash_match_a_frozen_dataclass(monkeypatch):
    plain = types.ModuleType("plain")
    monkeypatch.setitem(sys.modules, "plain", plain)
    plain.__dict__["__name__"] = "plain"
    exec(HEAD + FROZEN, plain.__dict__)
    written = run(monkeypatch, compilable(HEAD + FROZEN))
    cases = [((1,), {}), ((1, 2), {}), ((2,), {"name": "y"}), ((1, 3, "x"), {}), ((1, 3, "w"), {})]
    ours, theirs = ([module.Place(*values, **named) for values, named in cases] for module in (written, plain))
    assert list(map(repr, ours)) == list(map(repr, theirs))
    assert list(map(hash, ours)) == list(map(hash, theirs))
    assert [[a == b for b in ours] for a in ours] == [[a == b for b in theirs] for a in theirs]
    for compare in (operator.lt, operator.le, operator.gt, operator.ge):
        assert [[compare(a, b) for b in ours] for a in ours] == [[compare(a, b) for b in theirs] for a in theirs]
    assert ours[0] != (1, 3, "x")
    assert dataclasses.replace(ours[0], epoch=2, name="y") == ours[2]


def test_frozen_dataclass_without_eq_is_compared_by_identity(monkeypatch):
    written = run(monkeypatch, compilable(HEAD + "@dataclass(frozen=True, slots=True, eq=False)\nclass Fork:\n    number: int\n"))
    assert len({written.Fork(1), written.Fork(1)}) == 2


def test_default_factories_run_for_each_instance(monkeypatch):
    source = "@dataclass(slots=True)\nclass Book:\n    limit: int\n    held: list[int] = field(default_factory=list)\n"
    source += "    marks: deque[int] = field(default_factory=lambda: deque(maxlen=2))\n"
    written = run(monkeypatch, compilable(HEAD + source))
    one, other = written.Book(1), written.Book(2, [5])
    one.held.append(4)
    one.marks.extend((1, 2, 3))
    assert (one.held, list(one.marks)) == ([4], [2, 3])
    assert (other.limit, other.held, list(other.marks)) == (2, [5], [])


def test_cached_property_is_computed_once_and_post_init_checks_still_run(monkeypatch):
    source = "@dataclass(frozen=True)\nclass Group:\n    members: tuple[int, ...]\n\n    def __post_init__(self) -> None:\n"
    source += "        assert self.total > 0\n\n    @cached_property\n    def total(self) -> int:\n        COUNTED.append(self.members)\n"
    source += "        return sum(self.members)\n"
    written = run(monkeypatch, compilable(HEAD + "COUNTED = []\n" + source))
    group = written.Group((1, 2))
    assert (group.total, group.total, written.COUNTED) == (3, 3, [(1, 2)])
    with pytest.raises(AssertionError):
        written.Group(())


def test_a_cached_property_of_any_class_is_computed_once(monkeypatch):
    source = (
        'COUNTED = []\n\nclass World:\n    def __init__(self, seed: int) -> None:\n        """Makes one."""\n        self.seed = seed\n'
    )
    source += "\n    @cached_property\n    def genesis(self) -> int:\n        COUNTED.append(self.seed)\n        return self.seed\n"
    written = run(monkeypatch, compilable(HEAD + source))
    world = written.World(7)
    assert (world.genesis, world.genesis, written.COUNTED) == (7, 7, [7])


def test_rewritten_ssz_containers_behave_like_the_originals(monkeypatch):
    source = "@dataclass(frozen=True)\nclass Word(Container):\n    encoded_bytes_max: ClassVar[int] = 9\n"
    source += "    caches_root: ClassVar[bool] = True\n\n    view: Uint64\n    kind: Uint8\n"
    source += "\n@dataclass(frozen=True, slots=True)\nclass Words(Container):\n    words: Annotated[tuple[Word, ...], Repeated(4)]\n"
    source += "    data: Annotated[bytes, ByteList(8)]\n    bits: Annotated[tuple[bool, ...], Bits(8)]\n"
    plain = types.ModuleType("plain")
    monkeypatch.setitem(sys.modules, "plain", plain)
    exec(HEAD + source, plain.__dict__)
    written = run(monkeypatch, compilable(HEAD + source))
    ours, theirs = (module.Words((module.Word(1, 2), module.Word(3, 4)), b"five", (True, False)) for module in (written, plain))
    assert ours.encode() == theirs.encode()
    assert ours.hash_tree_root() == theirs.hash_tree_root()
    assert written.Words.decode(ours.encode()) == ours
    assert [one.name for one in dataclasses.fields(written.Word)] == ["view", "kind"]
    assert (written.Word.encoded_bytes_max, written.Word.caches_root, written.Words.caches_root) == (9, True, False)
    assert ours.words[0]._root == theirs.words[0]._root == written.Word(1, 2).hash_tree_root()


def test_generic_dataclass_is_rewritten_as_a_plain_class(monkeypatch):
    written = run(
        monkeypatch,
        compilable(HEAD + "@dataclass(slots=True)\nclass Held(Generic[Outcome]):\n    info: int\n    outcome: Outcome | None = None\n"),
    )
    held = written.Held(1)
    assert (held.info, held.outcome, dataclasses.is_dataclass(held)) == (1, None, False)


@pytest.mark.parametrize(
    ("source", "why"),
    [
        ("@dataclass\nclass Block(Header):\n    body: bytes\n", "Block may inherit fields"),
        ("@dataclass(kw_only=True)\nclass Block:\n    body: bytes\n", "knows nothing of"),
        ("@dataclass(frozen=False)\nclass Block:\n    body: bytes\n", "knows nothing of"),
        ("@dataclass(order=True)\nclass Block:\n    body: bytes\n", "would have no order"),
        ("@dataclass(frozen=True, order=True, eq=False)\nclass Block:\n    body: bytes\n", "no equality"),
        ("@dataclass(frozen=True)\nclass Block(Generic[Outcome]):\n    body: bytes\n", "would not be frozen"),
        ("@dataclass\nclass Block:\n    body: list = field(default_factory=list, compare=False)\n", "knows no field"),
        ("class Block:\n    @cached_property\n    def root(self) -> bytes:\n        return b''\n", "has a constructor"),
    ],
)
def test_source_that_cannot_be_transformed_faithfully_is_rejected(source: str, why: str) -> None:
    with pytest.raises(AssertionError, match=why):
        compilable(source)


def test_inherited_dataclass_fields_precede_the_fields_of_the_subclass():
    module = compilable("@dataclass(frozen=True)\nclass Old:\n    a: int\n\n@dataclass(frozen=True)\nclass New(Old):\n    b: int\n")
    found = {"dataclass": dataclasses.dataclass}
    exec(module.replace("@dataclass(frozen=True)\n", ""), found)
    new = found["New"](1, 2)
    assert (new.a, new.b, new == found["New"](1, 2), new == found["New"](2, 2)) == (1, 2, True, False)


def test_multi_line_decorator_is_rewritten():
    assert compilable("@dataclass(\n    slots=True,\n)\nclass Block:\n    body: bytes\n").startswith("@dataclass\nclass Block:\n")


@pytest.mark.parametrize("name", taken())
def test_every_transformed_source_compiles(name: str) -> None:
    source = compilable(Path(ROOT, name).read_text())
    compile(source, name, "exec")
    assert "slots=True" not in source
    assert "cached_property\n" not in source.replace("import cached_property\n", "")


@pytest.mark.parametrize("name", [name for name in taken() if "@dataclass" in Path(ROOT, name).read_text()])
def test_transformed_constructors_keep_their_original_signatures(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    module = importlib.import_module(name.removesuffix(".py").replace("/", "."))
    written = run(monkeypatch, compilable(Path(ROOT, name).read_text()))
    own = [
        (kind, told)
        for kind, told in inspect.getmembers(module, inspect.isclass)
        if dataclasses.is_dataclass(told) and told.__module__ == module.__name__
    ]
    assert own
    for kind, told in own:
        ours, theirs = inspect.signature(getattr(written, kind)).parameters, inspect.signature(told).parameters
        assert list(ours) == list(theirs)
        assert [one.default is one.empty for one in ours.values()] == [one.default is one.empty for one in theirs.values()]
