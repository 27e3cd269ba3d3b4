"""Verification in `dev`. Its records last as long as its chains: beside the state file, or else until it exits."""

from __future__ import annotations

import tempfile
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import trio

from node.rpc.transport.app import RpcRouter
from node.verification.jobs import Metrics
from node.verification.limits import JobLimits
from node.verification.records import FOLDER_NAME
from node.verification.service import start_verification
from shardnet.dev.settings import Settings

_LIMITS = JobLimits(niceness=0)
"""There is no consensus to yield to, and the developer waits for the job."""


async def serve_verification(router: RpcRouter, settings: Settings, metrics: Metrics, *, task_status: Any) -> None:
    """Run verification until cancelled. Report the result of `start_verification` as the task's status."""
    with ExitStack() as stack:
        folder = None
        if (state_file := settings.state_file or settings.dump_state) is not None:
            folder = Path(f"{state_file}.{FOLDER_NAME}")
        elif settings.compilers:
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="shardnet-verified-")))
        async with trio.open_nursery() as nursery:
            task_status.started(await start_verification(nursery, router, settings.compilers, folder, metrics, _LIMITS))
