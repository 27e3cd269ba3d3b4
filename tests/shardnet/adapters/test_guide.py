"""The test file of docs/guide/standards.md passes as it stands."""

import re
import subprocess
import sys

import pytest

from tests.e2e.harness import ROOT
from tests.shardnet.adapters.applications import built_project
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]


def test_the_guide_takes_an_oft_to_a_complete_search(tmp_path):
    blocks = re.findall(r"^```python\n(.*?)^```", (ROOT / "docs/guide/standards.md").read_text(), re.MULTILINE | re.DOTALL)
    (tmp_path / "test_token.py").write_text("\n\n".join(blocks))
    (tmp_path / "out").symlink_to(built_project() / "out")
    command = [sys.executable, "-m", "pytest", "-rP"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
    assert "2 passed" in done.stdout, done.stdout + done.stderr
    assert "(all that are distinct), and none failed" in done.stdout
    assert "In every order" not in done.stdout
