"""Workloads for the contract in Mill.sol, and ways to run them."""

from pathlib import Path

import pytest

from shardnet.cli.main import main
from shardnet.workload.study import Request, study_in_rounds

SETUP = """
def setup(net, users):
    return net.deploy_everywhere("Mill")
"""
"""The next line is line 4."""


def grinding(local_gas, far_gas):
    return f"""{SETUP}
def action_grind(mill, user, shard, random):
    if shard == user.shard:
        mill.on[shard].write.grind({local_gas})
    else:
        mill.on[user.shard].write.grindOn(shard, {far_gas}, value=10**17)
"""


class Silent:
    def begin(self, stage):
        pass

    def advance(self, actions):
        pass


def request_for(source, cross=(10,), blocks=8, users=2):
    Path("workload.py").write_text(source)
    return Request(path=Path("workload.py"), cross_percents=cross, users_per_shard=users, user_wei=10**20, blocks=blocks)


def measure(source, shards, *, gas_limit=None, options=(), **settings):
    return study_in_rounds(request_for(source, **settings), shards, gas_limit, options, Silent())


def bench(capsys, *words):
    """Run the command, and return its exit code and output."""
    with pytest.raises(SystemExit) as exit:
        main(["bench", *words])
    output = capsys.readouterr()
    return exit.value.code, output.out, output.err
