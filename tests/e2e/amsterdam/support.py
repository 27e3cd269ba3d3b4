"""Runs commands on a network, and upgrades it."""

import json
import subprocess

from shardnet.client.gas import latest_rules
from shardnet.client.rpc import ShardClient
from tests.shardnet.dev.support import COMMAND
from tests.waiting import HANG_TIMEOUT_SECONDS


def attempt(dev, *words, folder=None):
    """Run a command on the network at `dev.url`, and return the finished process."""
    command = [*COMMAND, *map(str, words), "--rpc", dev.url]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)


def command(dev, *words, folder=None):
    """Run a command that must succeed, and return its lines of JSON."""
    done = attempt(dev, *words, "--json", folder=folder)
    assert done.returncode == 0, done.stdout + done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def upgrade(dev):
    """Upgrade `dev` to Amsterdam."""
    assert not latest_rules(ShardClient(dev.client, 0)).prices.has_state_gas
    command(dev, "upgrade", "--hardfork", "amsterdam")
