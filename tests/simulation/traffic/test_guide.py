"""Runs the scripts and commands of the guide to measuring sharding and of its reference pages, on fewer rows."""

import csv
import json
import os
import re
import subprocess
import sys
from pathlib import Path
from random import Random

import pytest

pytestmark = pytest.mark.release

GUIDE = (Path(__file__).parents[3] / "docs/guide/measuring-sharding.md").read_text()
EXAMPLE = (Path(__file__).parents[3] / "docs/reference/ethereum-replay.md").read_text()
REFERENCE = (Path(__file__).parents[3] / "docs/reference/replays.md").read_text()
DOWNLOADS = ("git clone ", "python3 -m venv ")
PAST_ROWS = 200


def section(page, title):
    return page.partition(f"\n## {title}\n")[2].partition("\n## ")[0]


def commands_of(text):
    """Return the shell lines of a part of a page, without those that download something."""
    lines = "".join(re.findall(r"```sh\n(.*?)```", text, re.DOTALL)).splitlines()
    return "\n".join(line for line in lines if not line.startswith(DOWNLOADS))


def run(commands, folder):
    environment = os.environ | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
    done = subprocess.run(["bash", "-ec", commands], cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def table(path):
    return list(csv.DictReader(path.read_text().splitlines()))


def write_blocks(folder):
    """Write blocks as pevm stores them, in which users pay one of eight shops each. Return the pairs that the example should replay."""
    rng = Random(1)
    shops = ["0x" + rng.randbytes(20).hex() for _ in range(8)]
    rows = [{"from": "0x" + rng.randbytes(20).hex(), "to": shops[row % 8]} for row in range(2 * PAST_ROWS)]
    rows[1]["to"] = None
    del rows[2]["to"]
    for number, transactions in {9_999_999: rows[:5], 10_000_000: rows[:50], 19_000_000: rows[50:]}.items():
        block = folder / f"pevm/data/ethereum/blocks/{number}/block.json"
        block.parent.mkdir(parents=True)
        block.write_text(json.dumps({"transactions": transactions}))
    return [(row["from"], row.get("to") or row["from"]) for row in rows]


def test_guide_replays_a_file_by_hash_and_with_its_homes(tmp_path):
    homes = re.search(r"```csv\n(.*?)```", GUIDE, re.DOTALL)[1]
    (tmp_path / "homes.csv").write_text(homes)
    (tmp_path / "traffic.csv").write_text("from,to\n" + 20 * (",".join(re.findall(r"0x\w{40}", homes)) + "\n"))
    run(commands_of(section(GUIDE, "Replay a traffic file")) + " --out by-hash", tmp_path)
    assert sorted(row["shards"] for row in table(tmp_path / "by-hash/summary.csv")) == ["1", "2", "4"]
    run(commands_of(section(GUIDE, "Try another placement")) + " --out placed", tmp_path)
    assert {(row["source"], row["destination"]) for row in table(tmp_path / "placed/transactions.csv")} == {("0", "3")}


def test_scripts_make_the_traffic_file_and_test_each_placement_on_unseen_rows(tmp_path):
    pairs = write_blocks(tmp_path)
    for name, script in re.findall(r"as `(\w+\.py)`:\n\n```python\n(.*?)```", EXAMPLE, re.DOTALL):
        (tmp_path / name).write_text(script)
    commands = commands_of(EXAMPLE)
    run(commands.replace(" 10000 ", f" {PAST_ROWS} ").replace("metis/bin/python", "python"), tmp_path)

    def replayed(name):
        return [(row["from"], row["to"]) for row in table(tmp_path / name / "transactions.csv")]

    assert replayed("whole") == 5 * pairs
    assert replayed("past") == pairs[:PAST_ROWS]
    crossing = {}
    for name in ("by-hash", "learned", "partners", "foresight"):
        assert replayed(name) == pairs[PAST_ROWS:]
        crossing[name] = float(table(tmp_path / name / "summary.csv")[0]["crossing_percent"])
    # Every later user is new, so only its first partner or the future tells its shop.
    assert min(crossing["by-hash"], crossing["learned"]) > 60
    assert max(crossing["partners"], crossing["foresight"]) < 5


def test_every_row_of_the_table_on_limits_runs(tmp_path):
    text = section(REFERENCE, "Limits")
    command = commands_of(text).replace(" 60000 ", " 60 ").removesuffix(" --shards 2")
    rows = re.findall(r"^\|`(--shards [^`]*)`", text, re.MULTILINE)
    assert len(rows) == 3
    for options in rows:
        assert "60 generated transactions" in run(f"{command} {options}", tmp_path)
