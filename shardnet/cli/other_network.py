"""Points users to a local network that they started in another folder. No command sends that network a request unasked."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from primitives.errors import PortInUse, StartupRefused
from shardnet.client.hints import DEFAULT_FOLDER, shell_word, stop_command
from shardnet.cluster.layout import Layout, Options, read_options

DEFAULT_PORT = Options().rpc_port


def how_to_use(folder: Path) -> str:
    """Return advice on how to run a command on the network in `folder`."""
    return f"to use it, add --data-dir {shell_word(str(folder))}"


def require_no_network_elsewhere(layout: Layout, advise: Callable[[Path], str] = how_to_use) -> None:
    """Raise `StartupRefused` if the default folder has no network, but the network of another folder holds the default port."""
    if layout.folder != DEFAULT_FOLDER or read_options(layout) is not None:
        return
    if (other := _holder_of(DEFAULT_PORT)) is not None:
        problem = f"there is no network in {layout.folder.absolute()}, but the one in {other} is running on port {DEFAULT_PORT}"
        raise StartupRefused(f"{problem}: {advise(other)}")


def name_holder(error: PortInUse) -> StartupRefused:
    """Return the error for a `dev` whose port is taken. If a local network holds the port, the error names that network."""
    other = _holder_of(error.port)
    if other is None:
        return error
    return StartupRefused(
        f"{error.problem} by the network in {other}: stop it with {stop_command(other)}, choose another port with --port, "
        f"or use that network by adding --data-dir {shell_word(str(other))} to your commands"
    )


def _holder_of(port: int) -> Path | None:
    # Imported late: most commands never search for processes.
    from shardnet.cluster.processes import network_on_port

    return network_on_port(port)
