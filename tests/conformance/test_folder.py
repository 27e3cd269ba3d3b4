"""Tests skip only if no folder of vectors is expected. In an expected folder, every missing suite fails."""

import os
import runpy
import shutil
import subprocess
import sys

import pytest

from tests.conformance import cases
from tests.conformance.suites import SUITES
from tests.e2e.harness import ROOT


def test_vectors_are_expected_if_their_folder_is_named_or_beside_the_clone(tmp_path, monkeypatch):
    (tmp_path / "clone/tests/conformance").mkdir(parents=True)
    copy = shutil.copy(cases.__file__, tmp_path / "clone/tests/conformance")

    def is_expected(named):
        monkeypatch.setenv("TEST_VECTORS", named)
        return runpy.run_path(copy)["EXPECTS_VECTORS"]

    assert not is_expected("")
    assert is_expected(str(tmp_path / "mistyped"))
    (tmp_path / "shared/fixtures/vectors").mkdir(parents=True)
    assert is_expected("")


@pytest.mark.long
def test_every_suite_fails_in_an_empty_folder(tmp_path):
    empty = tmp_path / "vectors"
    empty.mkdir()
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "--tb=line", "tests/conformance/test_suites.py", "-k", "missing"]
    done = subprocess.run(command, cwd=ROOT, env=os.environ | {"TEST_VECTORS": str(empty)}, capture_output=True, text=True, check=False)
    assert done.returncode == pytest.ExitCode.TESTS_FAILED, done.stdout
    assert not [suite for suite in SUITES if f"{suite} has no vectors" not in done.stdout]
