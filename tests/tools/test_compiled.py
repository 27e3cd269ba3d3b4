"""The selection and stamping of sources for `make compiled`. The command itself compares simulation digests."""

import re

from tools import compiled
from tools.compared import wrong_block, wrong_conduct
from tools.compiled import OTHER_FILES, PACKAGES, is_compiled, stamp


def test_modules_unsupported_by_mypyc_are_not_compiled() -> None:
    assert is_compiled("consensus/committee.py", "QUORUM = 2\n")
    assert not is_compiled("consensus/__init__.py", "\n")
    assert is_compiled("primitives/votes.py", "class Vote(Container):\n    view: Uint64\n")
    assert not is_compiled("primitives/parameters.py", "from pydantic import BaseModel\n")
    assert not is_compiled("primitives/sedes.py", "import ssz.sedes\n")


def test_build_stamp_changes_when_any_source_changes(tmp_path):
    for name in OTHER_FILES:
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(name)
    for package in PACKAGES:
        (tmp_path / package / "__pycache__").mkdir(parents=True)
        (tmp_path / package / "rules.py").write_text("QUORUM = 2\n")
    stamps = [stamp(tmp_path)]
    (tmp_path / "node" / "__pycache__" / "rules.pyc").write_text("made")
    assert stamp(tmp_path) == stamps[0]
    for change in (
        lambda: (tmp_path / "consensus" / "rules.py").write_text("QUORUM = 3\n"),
        lambda: (tmp_path / "shard" / "more.py").write_text(""),
        lambda: (tmp_path / "shard" / "more.py").rename(tmp_path / "shard" / "other.py"),
        lambda: (tmp_path / "shard" / "other.py").unlink(),
        lambda: (tmp_path / "requirements/runtime.lock").write_text("another"),
    ):
        change()
        stamps.append(stamp(tmp_path))
    assert len(set(stamps)) == len(stamps) - 1
    assert stamps[4] == stamps[1]


def test_fault_scenarios_for_comparing_compiled_builds_trigger_their_expected_violations():
    assert any("is slashed" in found for found in wrong_conduct().violations)
    assert any("two blocks are final" in found for found in wrong_block().violations)


def test_mypyc_turns_no_attribute_name_into_a_gcc_keyword():
    """mypyc names the C field of an attribute by adding an underscore, so `_signed` becomes the keyword `__signed`."""
    keywords = "alignof|asm|attribute|complex|const|imag|inline|int128|real|restrict|signed|thread|typeof|volatile"
    paths = [path for pattern in compiled.COMPILED for path in compiled.ROOT.glob(pattern)]
    assert len(paths) > 100
    assert [str(path) for path in paths if re.search(rf"self\._({keywords})\b", path.read_text())] == []
