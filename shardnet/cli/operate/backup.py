"""`shardnet backup` and `shardnet restore`."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import click
from click.core import ParameterSource

from primitives.errors import InvalidConfig, UserError
from primitives.settings.restore_ids import restore_timestamp
from primitives.support.disks import disk_remedy, is_disk_full
from primitives.support.texts import printable
from shardnet.cli.option_types import UserPath
from shardnet.cli.options import as_json, data_dir, print_json
from shardnet.client.format import counted
from shardnet.client.hints import own_command, shell_word

_FOLDER = UserPath(file_okay=False, path_type=Path)


@click.command(epilog="Example: shardnet backup backup-1\nStop the network first: shardnet stop")
@click.argument("target", type=_FOLDER, required=False)
@data_dir
@as_json
def backup(target: Path | None, data_dir: Path, as_json: bool) -> None:
    """Copy a stopped network, machine or observer to the new folder TARGET, by default backup-DATE-TIME.

    The backup contains secret keys. It appears only when it is complete. On several machines, stop all nodes before the first backup.
    """
    from shardnet.cluster.backups import actions, copying

    target = target or Path(f"backup-{actions.time_stamp()}")
    with _explained("no backup was written"):
        nodes = actions.back_up(data_dir.resolve(), target.resolve(), _warn)
        size = copying.size_bytes(target)
        given_id = "" if actions.is_whole_network(target) else " --id ID"
    if as_json:
        print_json({"backup": str(target.resolve()), "nodes": nodes, "bytes": size})
        return
    click.echo(printable(f"backed up {counted(nodes, 'nodes')} to {target} ({size / 10**6:,.1f} MB, with secret keys)"))
    words = f"restore {shell_word(str(target))}{given_id}"
    # A restore locks the folder, and renames it within its parent.
    if all(os.access(folder, os.W_OK) for folder in (data_dir, data_dir.resolve().parent)):
        click.echo(printable(f"restore it with {own_command(words, data_dir)}"))
    else:
        elsewhere = own_command(words, Path("NEW_FOLDER"))
        click.echo(printable(f"{data_dir} or its parent is read-only, so restore the backup to a writable place with {elsewhere}"))


@click.command(epilog="Example: shardnet restore backup-1\nStop the network first: shardnet stop")
@click.argument("source", metavar="BACKUP", type=UserPath(exists=True, file_okay=False, path_type=Path))
@data_dir
@click.option("--id", "given_id", metavar="ID", help="On several machines: new on the first, and the id that it prints on the others.")
@click.option("--clear-conflicts", is_flag=True, help="Drop the votes, certificates and pending evidence above the final blocks.")
@as_json
def restore(source: Path, data_dir: Path, given_id: str | None, clear_conflicts: bool, as_json: bool) -> None:
    """Restore a stopped network from BACKUP, which rolls back all later blocks.

    BACKUP may be any copy of a stopped network, or the network's own folder. It stays as it is, and the present folder is renamed.
    A copy that could not start is refused. The restored nodes refuse peers that still have the undone blocks.
    """
    from shardnet.cluster.backups import actions

    if given_id is not None and given_id != actions.NEW and restore_timestamp(given_id) is None:
        raise InvalidConfig("--id", f"give {actions.NEW}, or the id that the first machine printed, such as 20261230-130512-6f3a")
    is_default = click.get_current_context().get_parameter_source("data_dir") is ParameterSource.DEFAULT
    if given_id is not None and is_default and not data_dir.exists():
        raise InvalidConfig("--data-dir", f"there is no {data_dir} here: name the folder of this machine's nodes")
    with _explained("nothing was deleted"):
        done = actions.restore(source.resolve(), data_dir.resolve(), given_id, _warn, clears_conflicts=clear_conflicts)
    if done.changed_settings:
        names = ", ".join(done.changed_settings)
        _warn(f"the settings in {names} went back too: repeat any later change before you start")
    for name in done.kept_settings:
        _warn(f"the setting {name} keeps its present value, because the backup's value permits more")
    if as_json:
        replaced = None if done.replaced is None else str(done.replaced)
        print_json({"data_dir": str(data_dir.resolve()), "restore_id": done.restore_id, "nodes": done.nodes, "replaced": replaced})
        return
    click.echo(printable(f"restored {counted(done.nodes, 'nodes')} in {data_dir}, with restore id {done.restore_id}"))
    if done.replaced is not None:
        click.echo(printable(f"the previous folder is now {done.replaced}: delete it when all is well"))
    if not done.is_whole_network and given_id == actions.NEW:
        click.echo(f"restore the other machines with --id {done.restore_id}")
    click.echo("nodes that kept later data are refused until they start with an empty folder")


def _warn(warning: str) -> None:
    click.echo(printable(f"warning: {warning}"), err=True)


@contextmanager
def _explained(outcome: str) -> Iterator[None]:
    """Turn an interruption or a failed file operation into a message that ends with `outcome`."""
    handler = signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        yield
    except KeyboardInterrupt:
        raise UserError(f"interrupted, and {outcome}: run the same command again") from None
    except OSError as error:
        if is_disk_full(error):
            raise
        remedy = disk_remedy(error, "correct that, or name another folder")
        raise UserError(f"{error.filename or 'a file'} cannot be used ({error.strerror}), and {outcome}: {remedy}") from error
    finally:
        signal.signal(signal.SIGTERM, handler)
