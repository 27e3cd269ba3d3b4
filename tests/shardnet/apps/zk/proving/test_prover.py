"""The prover's process and its client."""

import os
import signal
import subprocess
import sys

import psutil
import pytest
import trio

from shardnet.apps.zk.proving.groth16 import verify
from shardnet.apps.zk.proving.key_file import UnusableKey, key_path, read_key
from shardnet.apps.zk.proving.prover import Prover, ProverLost
from shardnet.apps.zk.rules.operations import WITHDRAWAL, Operation
from tests.e2e.harness import ROOT, wait_for
from tests.shardnet.apps.zk.keys import shared_key
from tests.shardnet.apps.zk.rules.accounts import ALICE, funded, signed
from tests.waiting import HANG_TIMEOUT_SECONDS

BATCH = funded().batch([signed(WITHDRAWAL, ALICE, amount=5)], 1)


def is_gone(pid):
    try:
        return psutil.Process(pid).status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


async def test_missing_or_damaged_key_is_reported_and_not_replaced(tmp_path):
    async with Prover(tmp_path, 1) as prover:
        with pytest.raises(UnusableKey, match="cannot read the proving key"):
            await prover.load()
        key_path(tmp_path, 1).write_bytes(b"damaged")
        with pytest.raises(UnusableKey, match="is damaged"):
            await prover.setup()
    assert key_path(tmp_path, 1).read_bytes() == b"damaged"


@pytest.mark.long
async def test_key_setup_and_proving_run_in_subprocesses_that_report_progress(tmp_path):
    shares, pids = {"setup": [], "proof": []}, {}

    def on_progress(task, share):
        shares[task].append(share)
        pids[task] = prover.pid

    async with Prover(tmp_path, 1, on_progress) as prover:
        verifying = await prover.setup()
        assert is_gone(pids["setup"])
        assert verify(verifying, BATCH.inputs(), await prover.prove(BATCH))
    assert is_gone(pids["proof"])
    assert verifying == read_key(tmp_path, 1).verifying
    for each in shares.values():
        assert each == sorted(each)
        assert (each[0], each[-1]) == (0, 1)
        assert len(set(each)) > 4
    # Each setup draws its own secrets.
    assert not set(verifying) & set(read_key(shared_key(1), 1).verifying)


@pytest.mark.long
async def test_proof_of_false_batch_is_invalid():
    batch = funded().batch([Operation(WITHDRAWAL, ALICE, amount=5)], 1, is_checked=False)
    async with Prover(shared_key(1), 1) as prover:
        assert not verify(await prover.load(), batch.inputs(), await prover.prove(batch, is_lie=True))


@pytest.mark.long
async def test_prover_recovers_from_killed_process_and_cancelled_request():
    interruptions = []
    async with Prover(shared_key(1), 1, lambda task, share: interruptions and interruptions.pop()()) as prover:
        interruptions.append(lambda: os.kill(prover.pid, signal.SIGKILL))
        with pytest.raises(ProverLost):
            await prover.prove(BATCH)
        with trio.CancelScope() as scope:
            interruptions.append(scope.cancel)
            await prover.prove(funded().batch([], 1))
        assert scope.cancelled_caught
        assert prover.pid is None
        proof = await prover.prove(BATCH)
        assert verify(await prover.load(), BATCH.inputs(), proof)


PARENT = """
import pathlib, sys, trio
from shardnet.apps.zk.proving.prover import Prover
prover = Prover(pathlib.Path(sys.argv[1]), 4, lambda task, share: print(prover.pid, flush=True))
trio.run(prover.setup)
"""


@pytest.mark.long
def test_process_exits_during_setup_when_its_parent_is_killed(tmp_path):
    with subprocess.Popen([sys.executable, "-c", PARENT, tmp_path], cwd=ROOT, stdout=subprocess.PIPE) as parent:
        try:
            pid = int(parent.stdout.readline())
        finally:
            parent.kill()
    wait_for("the exit of the prover's process", lambda: is_gone(pid) or None, HANG_TIMEOUT_SECONDS)
    assert not list(tmp_path.iterdir())
