"""Reading logs: across rotated files, merged by time, in both formats, and following new lines."""

import os
from itertools import islice
from pathlib import Path

import pytest

from node.monitoring.logs import RotatingFile
from shardnet.cluster import logfiles
from shardnet.cluster.layout import Layout
from shardnet.cluster.logfiles import LogFollower, has_log, parse_line, read_lines


@pytest.fixture
def layout(tmp_path: Path) -> Layout:
    for node in range(2):
        Layout(tmp_path).node(node).mkdir()
    return Layout(tmp_path)


def at(second: int, text: str) -> str:
    return f"2026-01-01T00:00:{second:02d}.000Z info    {text}\n"


def texts(layout: Layout, count: int, *nodes: int) -> list[str]:
    return [f"{line.node} {line.text.rpartition(' ')[2]}" for line in read_lines(layout, nodes, count)]


def test_log_lines_are_read_across_rotated_files(layout: Layout) -> None:
    file = RotatingFile(layout.log(0), bytes_max=100, files_max=4)
    for number in range(12):
        file.write(at(number, f"n{number}").encode())
    file.close()
    assert layout.log(0).with_name("node.log.3").exists()
    assert texts(layout, 5, 0) == [f"0 n{number}" for number in range(7, 12)]
    assert texts(layout, 100, 0)[-1] == "0 n11"
    assert texts(layout, 0, 0) == []


def test_logs_are_merged_by_time_and_untimed_lines_stay_with_their_entry(layout: Layout) -> None:
    layout.log(0).write_text(at(1, "a") + at(3, "fault") + "Traceback:\n  KeyError\n" + at(5, "b"))
    layout.log(1).write_text('{"time": "2026-01-01T00:00:02.000Z", "event": "x"}\n' + at(3, "c") + at(4, "d"))
    assert texts(layout, 50, 0, 1) == ["0 a", '1 "x"}', "0 fault", "0 Traceback:", "0 KeyError", "1 c", "1 d", "0 b"]


def test_raw_process_output_is_merged_into_the_log_at_its_files_modification_time(layout: Layout) -> None:
    layout.log(0).write_text(at(1, "a") + at(9, "z"))
    layout.output(0).write_text("Fatal error\n")
    os.utime(layout.output(0), (0, 1_767_225_605))
    assert texts(layout, 50, 0) == ["0 a", "0 error", "0 z"]


def test_has_log_is_false_while_a_nodes_log_files_are_missing_or_empty(layout: Layout) -> None:
    assert not has_log(layout, 0)
    layout.log(0).touch()
    layout.output(0).touch()
    assert not has_log(layout, 0)
    layout.output(0).write_text("error: x")
    assert has_log(layout, 0)


def test_log_follower_continues_across_a_rotation(layout: Layout, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(logfiles, "FOLLOW_SECONDS", 0)
    file = RotatingFile(layout.log(0), bytes_max=30, files_max=2)
    file.write(b"before\n")
    follower = LogFollower(layout, [0, 1])
    file.write(b"half")
    file.write(b" line\nnext")
    file.write(b" one\n")
    layout.log(1).write_text("other\n")
    file.write(b"in a new part\n")
    file.close()
    assert sorted(islice(follower.lines(), 4)) == [(0, "half line"), (0, "in a new part"), (0, "next one"), (1, "other")]
    follower.close()


@pytest.mark.parametrize("text", ["2026-01-01T00:00:00.000Z info", '{"time": "cut off', '{"time": ' + "[" * 100_000, '["time"]', "{}"])
def test_line_that_is_not_a_json_log_entry_stays_text(text: str) -> None:
    assert parse_line(text) == text


def test_json_log_entry_is_parsed_into_an_object() -> None:
    assert parse_line('{"time": "2026-01-01T00:00:00.000Z", "height": 7}') == {"time": "2026-01-01T00:00:00.000Z", "height": 7}
