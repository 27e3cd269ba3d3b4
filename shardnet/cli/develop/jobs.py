"""`shardnet jobs`: lists and retries the adapters' jobs that have not succeeded."""

from __future__ import annotations

import re
from dataclasses import fields
from pathlib import Path
from typing import TYPE_CHECKING

import click

from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.cli.abi_loading import read_abis
from shardnet.cli.accounts.send import timeout_option
from shardnet.cli.options import abi_paths, key_option, on_network, open_client, print_json
from shardnet.cli.sending import sends
from shardnet.cli.steps import print_steps

if TYPE_CHECKING:
    from shardnet.client.adapters.pending import Job

_GAS_MAX = 2**63 - 1
_LACKS_GAS = ("JobOutOfGas(", "ComposeGasMissing(")


def _ids(context: click.Context, parameter: click.Parameter, texts: tuple[str, ...]) -> tuple[str, ...]:
    if wrong := next((text for text in texts if not re.fullmatch(r"0x[0-9a-fA-F]{64}", text)), None):
        raise click.BadParameter(f"{wrong!r} is not a job's id: write 0x and 64 hex digits")
    return tuple(text.lower() for text in texts)


@click.command(epilog="Example: shardnet jobs --retry --gas 500000")
@click.argument("ids", metavar="[ID]...", nargs=-1, callback=_ids)
@click.option("--retry", is_flag=True, help="Run the jobs, and send undelivered messages again. Exit with 1 if a job remains.")
@click.option(
    "--gas", type=click.IntRange(1, _GAS_MAX), help="The least gas for each application, in this retry only.  [default: the job's own]"
)
@key_option("Account that pays", default="0")
@abi_paths
@timeout_option
@on_network
@sends(is_resumable=True)
def jobs(
    ids: tuple[str, ...],
    retry: bool,
    gas: int | None,
    key: str,
    abi_paths: tuple[Path, ...],
    timeout: float,
    data_dir: Path,
    node: int,
    rpc: str | None,
    as_json: bool,
) -> None:
    """List the jobs of all adapters that have not succeeded, or only those with the given IDs.

    A job is the call of an application that a message of LayerZero, Hyperlane or ERC-7786 requests. It stays until it succeeds, and anybody
    may retry it.
    """
    from shardnet.client.adapters.deploying import shards_of
    from shardnet.client.adapters.pending import list_jobs
    from shardnet.client.adapters.relayer_gas import command_hint, needs_hint
    from shardnet.client.adapters.retrying import Retrier

    if gas is not None and not retry:
        raise click.UsageError("--gas applies only to --retry: add that option")
    abis = read_abis(abi_paths)
    client = open_client(data_dir, node, rpc)
    shards = shards_of(client)
    found = [job for job in list_jobs(shards, abis) if not ids or job.id in ids]
    if unknown := next((id for id in ids if id not in {job.id for job in found}), None):
        advice = f"it may have succeeded, or be a transaction's hash, so take an id from {client.place.command('jobs')}"
        raise UserError(f"no pending job has the id {unknown}: {advice}")
    if retry:
        retrier = Retrier(client, abis, key, gas, timeout)
        print_steps(retrier.retry_all(found), as_json)
        found = retrier.remaining
    if as_json:
        print_json({"jobs": [_to_json(job) for job in found]})
    elif found:
        click.echo("\n".join(map(_describe, found)))
        failures = {(job.destination, job.adapter, job.reason) for job in found if job.standard == "hyperlane"}
        if any(needs_hint(shards[shard], adapter, reason) for shard, adapter, reason in failures):
            click.echo(command_hint(client.place))
    else:
        click.echo("the jobs have succeeded" if ids else "no job is pending")
    needs_gas = any((job.reason or "").startswith(_LACKS_GAS) for job in found)
    if retry and found:
        raise UserError(
            "not all jobs succeeded: " + ("give each retry more gas with --gas" if needs_gas else "remove the cause, and retry")
        )
    if found and not as_json:
        click.echo(f"run them with {client.place.command('jobs --retry' + ' --gas N' * needs_gas)}")


def _to_json(job: Job) -> dict[str, object]:
    return {each.name: getattr(job, each.name) for each in fields(job) if not each.name.startswith("_")} | {"value": str(job.value)}


def _describe(job: Job) -> str:
    call = "message" if job.app is None else f"{job.function} of {job.app} with {job.gas:,} gas"
    cause = f"\n  {printable(job.reason)}" if job.reason else ""
    return f"{job.state}: {job.id}\n  {job.standard}, shard {job.source} to {job.destination}: {call}{cause}"
