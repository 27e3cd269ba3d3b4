"""Adds verification to a node, or to `dev`."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path

import trio

from node.rpc.transport.app import RpcRouter
from node.verification.api import ContractApi
from node.verification.jobs import Jobs, Metrics
from node.verification.limits import JobLimits
from node.verification.records import Records


async def start_verification(
    nursery: trio.Nursery, router: RpcRouter, paths: Sequence[Path], folder: Path | None, metrics: Metrics, limits: JobLimits
) -> list[str] | None:
    """Serve the API on `router`, with the compilers at `paths` and the records in `folder`. Raise `InvalidConfig` for a bad compiler.

    Return the compilers' versions, or None if there are neither compilers nor records.
    """
    compilers: dict[str, Path] = {}
    if paths:
        from node.verification.compilers import find_compilers  # Most starts need not import psutil.

        compilers = await trio.to_thread.run_sync(find_compilers, paths, abandon_on_cancel=True)  # type: ignore[call-arg]
    records = None if folder is None else Records(folder)
    jobs = Jobs(records, metrics, limits) if records is not None and compilers else None
    router.contract_api = ContractApi(compilers, records, jobs, metrics).respond
    if jobs is not None:
        nursery.start_soon(jobs.run)
        return list(compilers)
    return [] if folder is not None and await trio.to_thread.run_sync(os.path.isdir, folder) else None
