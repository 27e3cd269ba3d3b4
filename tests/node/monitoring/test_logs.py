"""Logs have one line per event, as text or JSON. Input from a peer cannot add a line."""

import ast
import json
import logging
import os
import string
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from node.monitoring import logs
from node.monitoring.logs import (
    _QUIET,
    EXIT_BUG,
    JsonFormatter,
    QueuedLines,
    RotatingFile,
    TextFormatter,
    log_observation,
    logging_to,
    rotated,
)
from primitives.errors import StartupRefused
from primitives.support.log_events import LogEvent
from shardnet.cluster.logfiles import parse_line
from tests.waiting import HANG_TIMEOUT_SECONDS

BLOCK = {"chain": "0", "height": "7", "transactions": "3", "execution_ms": "12"}


@pytest.fixture(autouse=True)
def _wait_for_the_writer_thread(monkeypatch):
    monkeypatch.setattr(logs, "CLOSE_TIMEOUT_SECONDS", HANG_TIMEOUT_SECONDS)


@pytest.fixture
def lines():
    """Collect the log records of `shardnet.chain`."""
    kept: list[logging.LogRecord] = []

    class Keep(logging.Handler):
        def emit(self, record):
            kept.append(record)

    logger, handler = logging.getLogger("shardnet.chain"), Keep()
    level = logger.level
    logger.addHandler(handler)
    logger.setLevel(logging.DEBUG)
    yield kept
    logger.removeHandler(handler)
    logger.setLevel(level)


@pytest.fixture
def restored():
    """Restore the root logger and the library loggers after the test."""
    libraries = {name: logging.getLogger(name).level for name in _QUIET}
    root = logging.getLogger()
    handlers, level = list(root.handlers), root.level
    # Keep pytest's own handlers from being removed and closed.
    for handler in handlers:
        root.removeHandler(handler)
    yield root
    for handler in list(root.handlers):
        root.removeHandler(handler)
    for handler in handlers:
        root.addHandler(handler)
    root.setLevel(level)
    for name, before in libraries.items():
        logging.getLogger(name).setLevel(before)


def test_final_block_is_logged_as_text_and_as_json(lines):
    log_observation("block_final", BLOCK)
    text = TextFormatter().format(lines[0])
    assert text.endswith("info    block_final chain=0 height=7 transactions=3 execution_ms=12")
    line = json.loads(JsonFormatter().format(lines[0]))
    fields = {key: int(value) for key, value in BLOCK.items()}
    assert {key: line[key] for key in ("level", "event", *BLOCK)} == {"level": "info", "event": "block_final", **fields}


@pytest.mark.parametrize(
    ("name", "level"), [("block_final", "INFO"), ("chain_halted", "ERROR"), ("blocks_rejected", "WARNING"), ("penalties", "DEBUG")]
)
def test_each_monitoring_event_is_logged_at_its_assigned_level(lines, name, level):
    log_observation(name, {"chain": "1"})
    assert [record.levelname for record in lines] == [level]


def test_whitespace_in_a_label_cannot_inject_log_fields_or_lines(lines):
    log_observation("blocks_rejected", {"chain": "1", "message": "bad\nroot \r\t chain=9"})
    assert "\n" not in TextFormatter().format(lines[0])
    line = json.loads(JsonFormatter().format(lines[0]))
    assert (line["chain"], line["message"]) == (1, "bad_root_chain=9")


def formatted(event, exc_info=None):
    """The text of an event without time and level, and its JSON object as `shardnet logs` parses it."""
    record = logging.LogRecord("x", logging.INFO, "", 0, event, None, exc_info)
    encoded = JsonFormatter().format(record)
    assert len(encoded.splitlines()) == 1
    assert parse_line(encoded) == json.loads(encoded, parse_constant=pytest.fail)
    return TextFormatter().format(record).split(maxsplit=2)[2], parse_line(encoded)


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        (0, 0),
        (-12, -12),
        (1.5, 1.5),
        ([0, 1], [0, 1]),
        ([], []),
        ("", ""),
        ("12", "12"),
        (10**15 - 1, 10**15 - 1),
        (10**15, str(10**15)),
        ([10**15], f"[{10**15}]"),
        (float("nan"), "nan"),
        (float("inf"), "inf"),
        (True, "True"),
        (None, "None"),
        (Path("/a"), "/a"),
        (b"\xff", "b'\\xff'"),
        ("\udcff", "\udcff"),
        ("a=b", "a=b"),
        ("%s{port}", "%s{port}"),
    ],
)
def test_log_field_keeps_its_type_in_json(value, expected):
    text, line = formatted(LogEvent("seen", what=value, port=9000))
    assert text == f"seen what={value} port=9000".encode(errors="backslashreplace").decode()
    assert list(line) == ["time", "level", "logger", "event", "what", "port"]
    assert (line["event"], line["what"], type(line["what"]), line["port"]) == ("seen", expected, type(expected), 9000)


@pytest.mark.parametrize(
    ("label", "value"), [("0", 0), ("-12", -12), ("", ""), ("-", "-"), ("007", "007"), ("1e5", "1e5"), ("9" * 16, "9" * 16), ("٣", "٣")]
)
def test_integer_label_becomes_a_json_number(lines, label, value):
    log_observation("supply_differs", {"wei": label, "hash": "12"})
    text, line = formatted(lines[0].msg)
    assert (text, line["wei"], line["hash"]) == (f"supply_differs wei={label} hash=12", value, "12")


def test_log_value_with_spaces_is_not_split_or_altered():
    text, line = formatted(LogEvent("shard_change_failed", shard=1, reason=OSError("the executor ended")))
    assert text == line["message"] == "shard_change_failed shard=1 reason=the executor ended"
    assert (line["shard"], line["reason"]) == (1, "the executor ended")


def test_templated_log_event_has_a_formatted_message_and_separate_json_fields():
    text, line = formatted(LogEvent("exited", "shard {shard} ended: {why}", shard=1, why="{shard}"))
    assert text == line["message"] == "shard 1 ended: {shard}"
    assert (line["event"], line["shard"], line["why"]) == ("exited", 1, "{shard}")


@pytest.mark.parametrize("key", ["time", "level", "logger", "event", "exception"])
def test_log_field_cannot_overwrite_a_reserved_json_key(key):
    _, line = formatted(LogEvent("seen", error=f"x {key}=forged", **{key: "forged"}))
    assert line.get(key) != "forged"
    assert line[f"field_{key}"] == "forged"


def test_terminal_control_characters_in_values_are_escaped():
    text, _ = formatted(LogEvent("seen", error="é\x1b[2J\x07\u202e"))
    assert text.endswith("é\\x1b[2J\\x07\\u202e")


@pytest.mark.parametrize("line_break", ["\n", "\r", "\r\n", "\x85", "\u2028"])
def test_line_break_in_a_value_cannot_forge_a_log_line(line_break):
    value = f"x{line_break}2026-01-01T00:00:00.000Z info    stopped"
    text, line = formatted(LogEvent("seen", error=value))
    assert (len(text.splitlines()), line["error"]) == (1, value)
    assert len(formatted(f"a library logs {value}")[0].splitlines()) == 1
    text, _ = formatted(LogEvent("crashed"), (ValueError, ValueError(value), None))
    assert text.splitlines() == ["crashed", "ValueError: x", "  2026-01-01T00:00:00.000Z info    stopped"]


def test_every_log_call_uses_a_log_event_whose_fields_match_its_template():
    root, levels = Path(logs.__file__).parents[2], {"debug", "info", "warning", "error", "exception", "critical", "log"}
    sources = {path: path.read_text() for package in ("node", "p2p") for path in (root / package).rglob("*.py")}
    events = [
        (f"{path}:{call.lineno}", call.args[call.func.attr == "log"])
        for path, source in sources.items()
        if "getLogger" in source
        for call in ast.walk(ast.parse(source))
        if isinstance(call, ast.Call) and isinstance(call.func, ast.Attribute) and call.func.attr in levels
    ]
    assert len(events) > 40
    for place, event in events:
        assert ast.unparse(event).startswith("LogEvent("), place
        if len(event.args) > 1 and isinstance(event.args[1], ast.Constant):
            named = {name for _, name, _, _ in string.Formatter().parse(event.args[1].value) if name}
            assert named == {keyword.arg for keyword in event.keywords if keyword.arg}, place  # `**more` adds fields for JSON only


def test_plain_log_message_is_kept_whole_in_json():
    record = logging.LogRecord("x", logging.ERROR, "", 0, "%s ended: starting it anew", ("the executor",), None)
    assert json.loads(JsonFormatter().format(record))["message"] == "the executor ended: starting it anew"


@pytest.mark.parametrize("formatter", [TextFormatter(), JsonFormatter()])
def test_logged_exception_includes_its_type_and_message(formatter):
    try:
        raise KeyError("lost")
    except KeyError:
        record = logging.LogRecord("x", logging.ERROR, "", 0, "fault chain=0", None, sys.exc_info())
    assert "KeyError: 'lost'" in formatter.format(record)


@pytest.mark.parametrize("value", ["y" * 200_000, "\n" * 200_000, list(range(100_000))], ids=["text", "line breaks", "list"])
def test_long_log_value_is_truncated_and_later_fields_are_kept(value):
    text, line = formatted(LogEvent("seen", value=value, port=9000))
    assert max(len(text), len(line["value"]), len(line.get("message", ""))) == logs.TEXT_CHARACTERS_MAX
    assert line["port"] == 9000


def parts(path):
    return [part.read_text() for part in (path, *rotated(path))]


def test_deleted_log_file_is_recreated_by_the_next_line(tmp_path):
    path = tmp_path / "node.log"
    file = RotatingFile(path, bytes_max=20, files_max=3)
    file.write(b"deleted line\n")
    path.unlink()
    file.write(b"next line\n")
    file.close()
    assert parts(path) == ["next line\n"]


def test_log_file_rotates_at_its_size_limit_and_deletes_the_oldest(tmp_path):
    path = tmp_path / "deep" / "node.log"
    file = RotatingFile(path, bytes_max=20, files_max=3)
    for number in range(10):
        file.write(b"line %d......\n" % number)
    file.close()
    assert parts(path) == ["line 9......\n", "line 8......\n", "line 7......\n"]
    assert len(list(path.parent.iterdir())) == 3
    again = RotatingFile(path, bytes_max=20, files_max=2)
    again.write(b"line 10.....\n")
    again.close()
    assert parts(path) == ["line 10.....\n", "line 9......\n"]


def test_rotation_with_a_limit_of_one_file_keeps_only_the_newest(tmp_path):
    file = RotatingFile(tmp_path / "a.log", bytes_max=10, files_max=1)
    for word in (b"first....\n", b"second...\n"):
        file.write(word)
    file.close()
    assert parts(tmp_path / "a.log") == ["second...\n"]


def test_line_longer_than_the_file_limit_is_written_whole(tmp_path):
    file = RotatingFile(tmp_path / "a.log", bytes_max=10, files_max=2)
    file.write(b"x" * 30)
    file.write(b"y")
    file.close()
    assert parts(tmp_path / "a.log") == ["y", "x" * 30]


class Stuck:
    """A disk that blocks until `free` is set, and fails while `is_full`."""

    def __init__(self):
        self.free, self.written, self.is_full, self.asked = threading.Event(), b"", False, threading.Event()

    def write(self, data):
        self.asked.set()
        self.free.wait()
        if self.is_full:
            raise OSError(28, "full")
        self.written += data

    def close(self):
        self.written += b"closed"


def tell(handler, message):
    handler.handle(logging.LogRecord("x", logging.INFO, "", 0, message, None, None))


def test_logging_never_blocks_on_disk_and_counts_dropped_lines(monkeypatch):
    monkeypatch.setattr(logs, "QUEUE_LINES_MAX", 3)
    disk, dropped = Stuck(), []
    handler = QueuedLines(TextFormatter(), disk)
    handler.on_drop = dropped.append
    tell(handler, "first")
    disk.asked.wait()
    for number in range(5):
        tell(handler, f"more {number}")
    assert dropped == ["log_queue_lines_max"] * 2
    disk.free.set()
    handler.finish()
    text = disk.written.decode()
    words = ("first", "more 2", "more 3", "log_lines_dropped count=2", "closed")
    assert [word in text for word in words] == [True, True, False, True, True]


def test_lines_lost_to_a_full_disk_are_reported_once_space_is_free(monkeypatch):
    monkeypatch.setattr(logs, "BATCH_LINES_MAX", 1)
    disk, dropped = Stuck(), []
    disk.is_full = True
    handler = QueuedLines(TextFormatter(), disk)

    def on_drop(limit):
        dropped.append(limit)
        disk.is_full = False

    handler.on_drop = on_drop
    disk.free.set()
    tell(handler, "lost")
    tell(handler, "kept")
    handler.finish()
    assert "log_lines_dropped count=1" in disk.written.decode()
    assert ("lost" in disk.written.decode(), "kept" in disk.written.decode()) == (False, True)
    assert dropped == ["log_queue_lines_max"]


def test_output_of_the_process_and_its_children_is_captured_in_the_log(restored, tmp_path):
    path = tmp_path / "node.log"
    with logging_to("info", "json", path, 2**20, 2):
        logging.getLogger("shardnet.chain").info("block_final chain=0")
        logging.getLogger("shardnet.chain").debug("unseen")
        os.write(2, b"a library complains\n")
        subprocess.run([sys.executable, "-c", "import sys; print('asked'); sys.exit('told')"], check=False)
        logging.getLogger("libp2p.host").warning("noise")
        assert restored.level == logging.INFO
    objects = [json.loads(line) for line in path.read_text().splitlines()]
    assert objects[0]["event"] == "block_final"
    assert {entry["message"] for entry in objects[1:]} == {f"output | {text}" for text in ("a library complains", "asked", "told")}
    assert {(entry["level"], entry["logger"]) for entry in objects[1:]} == {("error", "shardnet.output")}


def test_without_a_file_the_log_goes_to_standard_error(restored, capfd):
    with logging_to("info", "text", None, 2**20, 2):
        logging.getLogger("shardnet.node").info("started")
    out, error = capfd.readouterr()
    assert out == ""
    assert error.endswith(" info    started\n")


def test_unhandled_exception_is_logged_and_exits_the_process(restored, tmp_path):
    path = tmp_path / "node.log"
    with pytest.raises(SystemExit) as end, logging_to("info", "json", path, 2**20, 2):
        raise ExceptionGroup("tasks", [KeyError("lost")])
    assert end.value.code == EXIT_BUG
    (line,) = path.read_text().splitlines()
    assert json.loads(line)["event"] == "crashed"
    assert "KeyError: 'lost'" in json.loads(line)["exception"]


def test_startup_refused_error_propagates_without_being_logged(restored, tmp_path):
    path = tmp_path / "node.log"
    with pytest.raises(StartupRefused), logging_to("info", "json", path, 2**20, 2):
        raise StartupRefused("the port is in use")
    assert path.read_text() == ""
