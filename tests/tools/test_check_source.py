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


def test_docstring_may_cite_an_invisible_anchor(tmp_path):
    page = '# Operating\n\n<a id="hosts"></a><a id="ports"></a>\nSee the other page.\n'
    assert check(tmp_path, {"docs/guide/operating.md": page, "node/wiring.py": '"""See docs/guide/operating.md#ports."""\n'}) == []


def test_folder_with_more_than_25_python_files_is_reported(tmp_path):
    assert check(tmp_path, {f"p2p/module{number}.py": "" for number in range(25)}) == []
    (problem,) = check(tmp_path, {"p2p/__init__.py": ""})
    assert problem.startswith("p2p has 26 Python files")


@pytest.mark.parametrize("source", ["now = time.time()\n", "from time import time_ns\n", "from datetime import datetime\n"])
def test_applications_may_not_read_the_wall_clock(tmp_path, source):
    assert not check(tmp_path, {"shardnet/apps/pool.py": "import time\nstart = time.monotonic()\n", "shardnet/dev/genesis.py": source})
    [problem] = check(tmp_path, {"shardnet/apps/pool.py": source})
    assert "shardnet.client.clock" in problem


@pytest.mark.parametrize("call", ["(folder / name).read_text()", "open(path)", "path.open()", "log.open('a+')", "run(words, text=True)"])
def test_text_may_not_depend_on_the_locale(tmp_path, call):
    assert not check(tmp_path, {"node/files.py": "path.open('rb')\ndisk.open()\npath.read_text(encoding='utf-8')\n"})
    [problem] = check(tmp_path, {"node/files.py": call + "\n"})
    assert "give an encoding" in problem


EVENTS = "class Tick: ...\nclass Stop: ...\nclass Wake: ...\nclass Other: ...\nEvent = Tick | Stop | Wake\n"


def check_handler(root, body):
    imports = "from node import events as fx\nfrom node.events import Other, Stop\n"
    source = imports + "def handle(event):\n" + "".join(f"    {line}\n" for line in body.splitlines())
    return check(root, {"node/events.py": EVENTS, "node/handler.py": source})


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("match event:\n case fx.Tick(): pass\n case _: pass", "wildcard hides a forgotten member of node.events.Event"),
        ("match event:\n case None | Stop() as stop: pass\n case other: pass", "wildcard hides"),
        ("match event:\n case Stop() if event.is_late: pass", "last case has a guard"),
        ("if isinstance(event, Stop): pass\nelif isinstance(event, fx.Tick | fx.Wake): pass", "isinstance chain"),
        ("if type(event) is Stop: pass\nelif type(event) is fx.Tick: pass", "isinstance chain"),
        ("if isinstance(event, Stop) and event.is_late: return\nif isinstance(event, (fx.Tick,)): return", "isinstance chain"),
    ],
)
def test_dispatch_that_hides_a_forgotten_member_is_reported(tmp_path, body, message):
    (problem,) = check_handler(tmp_path, body)
    assert message in problem


@pytest.mark.parametrize(
    "body",
    [
        "match event:\n case Stop() if event.is_late: pass\n case fx.Tick() | Stop() | fx.Wake(): pass",
        "match event:\n case Stop(): pass\n case _: assert_never(event)",
        "match event:\n case Other(): pass\n case _: pass",
        "if isinstance(event, Stop): return",
        "if isinstance(event, Stop): return\nif isinstance(event.cause, fx.Tick): return",
    ],
)
def test_checked_dispatch_and_single_type_test_are_accepted(tmp_path, body):
    assert check_handler(tmp_path, body) == []
