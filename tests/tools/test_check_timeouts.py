"""The check of timeouts reports short real-time limits in the tests of the gate, and nothing else."""

import pytest

from tools.check_timeouts import problems

IMPORTED = "HANG_TIMEOUT_SECONDS = 240.0\nSHORT_SECONDS = 20\n"


def check(root, source, name="tests/node/test_example.py"):
    (root / name).parent.mkdir(parents=True)
    (root / name).write_text(source)
    (root / "tests/waiting.py").write_text(IMPORTED)
    return problems(root, [root / "tests"])


@pytest.mark.parametrize(
    ("source", "seconds"),
    [
        ("trio.fail_after(119)", 119),
        ("trio.move_on_after(0.5)", 0.5),
        ("WAIT = 30\ntrio.fail_after(WAIT / 3)", 10),
        ("from tests.waiting import SHORT_SECONDS\ntrio.fail_after(2 * SHORT_SECONDS)", 40),
        ("def until(condition, seconds=30):\n    trio.fail_after(seconds)", 30),
        ("def until(condition, *, seconds=30):\n    trio.fail_after(seconds)", 30),
        ("subprocess.run(command, timeout=60)", 60),
        ("connection.settimeout(5)", 5),
        ("import threading\nthread.join(5)", 5),
        ("WAIT_SECONDS = 20\nfuture.result(WAIT_SECONDS)", 20),
        ("@pytest.mark.timeout(5)\ndef test_it(): ...", 5),
        ("deadline = time.monotonic() + 30", 30),
        ("deadline = trio.current_time() + 30", 30),
        ("trio.fail_after(5)  # expires:", 5),
        ("def test_it(autojump_clock):\n    connection.settimeout(5)", 5),
        ("@pytest.mark.usefixtures('mock_clock')\nasync def test_it():\n    trio.fail_after(5)", 5),
        ("def test_mocked(mock_clock): ...\ndef test_it():\n    trio.fail_after(5)", 5),
        ("@pytest.mark.real_time\ndef test_marked(): ...\ndef test_it():\n    trio.fail_after(5)", 5),
    ],
)
def test_short_limit_is_reported(tmp_path, source, seconds):
    [problem] = check(tmp_path, source)
    assert f" {seconds} s:" in problem


@pytest.mark.parametrize(
    "source",
    [
        "trio.fail_after(120)",
        "from tests.waiting import HANG_TIMEOUT_SECONDS\ntrio.fail_after(HANG_TIMEOUT_SECONDS)",
        "seconds = 5\ndef until(seconds):\n    trio.fail_after(seconds)",
        "connection.settimeout(0)",
        "chain.wait(5)",
        "trio.move_on_after(0.5)  # expires: the server must not respond",
        "async def test_it(autojump_clock):\n    async def inner():\n        trio.fail_after(5)",
        "@pytest.mark.real_time\ndef test_it():\n    connection.settimeout(5)",
        "pytestmark = [pytest.mark.real_time]\nconnection.settimeout(5)",
    ],
)
def test_long_or_exempt_limit_is_accepted(tmp_path, source):
    assert check(tmp_path, source) == []


def test_message_names_the_file_and_line(tmp_path):
    [problem] = check(tmp_path, "import trio\ntrio.fail_after(5)", name="tests/node/support.py")
    assert problem.startswith("tests/node/support.py:2: ")
