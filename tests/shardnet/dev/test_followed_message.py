"""Runs the commands of docs/guide/following-a-message.md, and compares the page's tables with the records that they leave."""

import json
import re
import shlex
import subprocess
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

from tests.shardnet.dev.support import COMMAND, Dev, running

pytestmark = pytest.mark.long

ROOT = Path(__file__).parents[3]
PAGE = (ROOT / "docs/guide/following-a-message.md").read_text()


@pytest.fixture
def dev() -> Iterator[Dev]:
    """Yield a new `dev` with the options that the page gives it."""
    (options,) = re.findall(r"`shardnet dev([^`]*)`", PAGE)
    with running(*options.split()) as started:
        yield started


def run_commands(dev: Dev) -> str:
    """Run the page's shell example against `dev`, and return the hash of the purchase."""
    (commands,) = re.findall(r"^```sh\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)
    script = f'shardnet() {{ {shlex.join(COMMAND)} "$@" --rpc {dev.url}; }}\n{commands}'
    done = subprocess.run(["bash", "-ec", script], cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return re.findall(r"0x[0-9a-f]{64}", done.stdout)[0]


def format_field(record: Any, path: str, shown: str) -> str:
    """Return the field at a dotted path, in the same notation as `shown`."""
    value = record
    for key in path.split("."):
        value = value[int(key) if key.isdigit() else key]
    if isinstance(value, bool):
        return json.dumps(value)
    if "…" in shown:
        return f"{value[:6]}…{value[-4:]}"
    if shown.endswith(" coins"):
        return f"{Decimal(int(value, 16)) / 10**18} coins"
    return f"{int(value, 16):,}"


def test_tables_show_the_records_of_the_purchase(dev: Dev) -> None:
    purchase = run_commands(dev)
    (call,) = dev("shard_getCrossShardTransaction", purchase)["receipts"]
    records = [
        dev("eth_getTransactionByHash", purchase),
        call,
        dev("beacon_getBlock", call["crosslink"]["block"]["number"]),
        dev("eth_getTransactionByHash", call["id"], shard=1),
        call["returned"],
        dev("eth_getTransactionByHash", call["returned"]["id"]),
    ]
    steps = re.findall(r"^## \d\. .*?(?=^## )", PAGE, re.MULTILINE | re.DOTALL)
    for step, record in zip(steps, records, strict=True):
        rows = dict(re.findall(r"^\|`([\w.]+)`\|`(.+?)`\|", step, re.MULTILINE))
        assert rows, step
        assert rows == {path: format_field(record, path, shown) for path, shown in rows.items()}
