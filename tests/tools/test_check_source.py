"""Each source check reports its own fault, and accepts the permitted form."""

import pytest

from tools.check_source import problems

VALID = {
    "docs/guide/operating.md": "# Operating\n\n## Data folder\n",
    "primitives/rules.py": "NEWEST = 2\nis_old = parameters.rules_version == 1\n",
    "shardnet/cli/operate/up.py": "import click\nfrom node import wiring\n",
    "shardnet/client/sender.py": "account.sign_transaction({})\n",
    "benchmarks/load.py": "import rich\naccount.sign_transaction({})\n",
    "shard/prices.py": "PRICES = (1,  2)  # fmt: skip\nlow, high = PRICES\nlow, high = high, low\ntext = '# fmt: off'\n",
    "node/__init__.py": "",
    "node/wiring.py": '"""Reads `node.toml` (docs/guide/operating.md#data-folder), `primitives.rules.NEWEST` and primitives/rules.py."""\n',
}


def check(root, changes):
    for name, text in (VALID | changes).items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    return problems(root)


def test_valid_source_tree_passes_the_check(tmp_path):
    assert check(tmp_path, {}) == []


@pytest.mark.parametrize(
    ("source", "message"),
    [
        ("def start():\n    import shardnet.cli.operate.up\n", "import cycle"),
        ("if TYPE_CHECKING:\n    from shardnet.cli.operate.up import Options\n", "import cycle"),
        ("from rich.table import Table\n", "only shardnet.cli imports"),
        ("account.sign_transaction({})\n", "shardnet.client.sender"),
        ("is_new = 1 < self._rules_version\n", "instead of rules_version"),
        ('if __name__ == "__main__":\n    start()\ndef start(): ...\n', "to the end of the file"),
        ("start(1,  2)  # fmt: skip\n", "let the formatter"),
        ("PARTS = (start(1),  2)  # fmt: skip\n", "let the formatter"),
        ("# fmt: off\nTABLE = (1,  2)\n", "let the formatter"),
        ("low, high = 1, 2\n", "one assignment per statement"),
        ("self.low, self.high = self.high, 2\n", "one assignment per statement"),
        ("low = high = 0\n", "one assignment per statement"),
        ('LIMIT = 1\n"""Of a block."""\n', 'not with "Of"'),
        ('"""See docs/operating.md."""\n', "docs/operating.md does not exist"),
        ('"""See docs/guide/operating.md#ports."""\n', "has no heading #ports"),
        ('"""See node/core/desk.py."""\n', "node/core/desk.py does not exist"),
        ('"""See NOTES.md."""\n', "NOTES.md does not exist"),
        ('"""See `primitives.rules.OLDEST`."""\n', "primitives.rules.OLDEST does not exist"),
        ('"""See `node.views.interface`."""\n', "node.views.interface does not exist"),
        ('"""Pace blocks (PROTOCOL 2)."""\n', "not a page of the manual"),
    ],
)
def test_source_violation_is_reported(tmp_path, source, message):
    (problem,) = check(tmp_path, {"node/wiring.py": source})
    assert message in problem


def test_folder_with_more_than_25_python_files_is_reported(tmp_path):
    assert check(tmp_path, {f"p2p/module{number}.py": "" for number in range(25)}) == []
    (problem,) = check(tmp_path, {"p2p/__init__.py": ""})
    assert problem.startswith("p2p has 26 Python files")


@pytest.mark.parametrize("source", ["now = time.time()\n", "from time import time_ns\n", "from datetime import datetime\n"])
def test_applications_may_not_read_the_wall_clock(tmp_path, source):
    assert not check(tmp_path, {"shardnet/apps/pool.py": "import time\nstart = time.monotonic()\n", "shardnet/dev/genesis.py": source})
    [problem] = check(tmp_path, {"shardnet/apps/pool.py": source})
    assert "shardnet.client.clock" in problem
