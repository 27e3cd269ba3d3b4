"""Builds the `shardnet` command lines that error messages suggest, so that they work in the user's shell."""

from __future__ import annotations

import os
import shlex
import shutil
import sys
from dataclasses import dataclass
from pathlib import Path

from shardnet.client.endpoints import node_url, public_url

NAME = "shardnet"
DEFAULT_FOLDER = Path(".shardnet")


def shell_word(text: str) -> str:
    """Return `text` as one word for bash and zsh. `shlex.quote` is not enough, because zsh expands `=name` to a program's path."""
    word = shlex.quote(text)
    return f"'{word}'" if word.startswith("=") else word


def own_command(words: str, folder: Path | None = None) -> str:
    """Return the command line `shardnet <words>` for the user to copy. Add --data-dir if `folder` is not the default."""
    place = "" if folder is None or folder.absolute() == DEFAULT_FOLDER.absolute() else f" --data-dir {shell_word(str(folder))}"
    return f"{shell_word(_program())} {words}{place}"


def start_command(folder: Path | None = None, options: str = "") -> str:
    """Return the command line that starts the network in `folder`."""
    return own_command(f"start {options}".rstrip(), folder)


def stop_command(folder: Path | None = None) -> str:
    """Return the command line that stops the network in `folder`."""
    return own_command("stop", folder)


def node_command(config: Path) -> str:
    """Return the command line that runs one node with this configuration file."""
    return own_command(f"node --config {shell_word(str(config))}")


@dataclass(frozen=True, slots=True)
class CommandTarget:
    """The network and node that the current CLI command acts on. Used to suggest follow-up commands with the same target."""

    folder: Path = DEFAULT_FOLDER
    node: int = 0
    """The node's index in the local network whose data directory is `folder`."""
    url: str | None = None
    """The JSON-RPC URL given with --rpc. If set, it takes the place of `folder` and `node`."""

    def command(self, words: str) -> str:
        """Return a full `shardnet` command line for this node, given a subcommand and its options."""
        if self.url is not None:
            return own_command(f"{words} --rpc {shell_word(public_url(self.url))}")
        return own_command(f"{words} --node {self.node}" if self.node else words, self.folder)

    @property
    def status(self) -> str:
        """The `shardnet status` command line for this network, for use in hints."""
        return own_command("status", self.folder) if self.url is None else self.command("status")

    @property
    def growth(self) -> str:
        """A hint that tells the user how to check whether the chains are still producing blocks. Used in error messages."""
        if self.url is None:
            return f"{self.status} shows whether the chains grow"
        return f"{node_url(public_url(self.url))}/health shows whether that node is healthy"


def _program() -> str:
    given = Path(sys.argv[0])
    # If another of our modules was started, the command is beside the interpreter.
    path = given if given.name == NAME else Path(sys.executable).with_name(NAME)
    found = shutil.which(NAME)
    if not path.exists() or (found is not None and os.path.samefile(found, path)):
        return NAME
    absolute = path.absolute()
    here = Path.cwd()
    if absolute.parent == here:
        return f"./{NAME}"
    return str(absolute.relative_to(here) if absolute.is_relative_to(here) else absolute)
