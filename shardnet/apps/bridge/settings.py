"""Reads and writes the bridge settings file. A data folder remembers only the bridge that was opened last."""

from __future__ import annotations

from pathlib import Path
from typing import Literal
from urllib.parse import urlsplit

import msgspec

from primitives.errors import UserError
from primitives.support.stored_values import from_json
from primitives.support.texts import read_text
from shardnet.client.endpoints import public_url
from shardnet.client.files import ignore_in_git, replace_file
from shardnet.client.hints import shell_word

FILE = "bridge.json"
DAMAGED_FILE = "bridge.json.damaged"


class Settings(msgspec.Struct, frozen=True):
    """The settings that identify a bridge."""

    url: str
    """The JSON-RPC URL of the other chain. It may hold credentials."""
    shard: int
    owner: str
    """The account that set up the bridge between the two chains."""
    name: str = ""
    version: Literal[1, 2] = 1
    """The version of the gateway contract, which determines all addresses. Files without it are older than version 2."""
    confirmations: int | None = None
    """The value of --confirmations, if it was given."""
    protects_aliases: bool = False
    """Whether the lockbox is the one that holds coins for aliases. This also determines all addresses. Files without it have the other."""

    @property
    def flags(self) -> str:
        """The options of `bridge up` that open this bridge, without the URL's credentials."""
        name = ["--name", self.name] if self.name else []
        protect = "--protect-aliases" if self.protects_aliases else "--no-protect-aliases"
        words = ["--to", public_url(self.url), "--shard", str(self.shard), "--owner", self.owner, *name, protect]
        return " ".join(map(shell_word, words))

    def has_same_options(self, other: Settings) -> bool:
        """Return whether two settings have the same server, shard, owner and name. Credentials in the URL are ignored."""
        mine, theirs = ((urlsplit(each.url).netloc.rpartition("@")[2], each.shard, each.owner, each.name) for each in (self, other))
        return mine == theirs


def read_settings(folder: Path) -> Settings | None:
    """Return the bridge settings stored in `folder`, or None if they are missing or unreadable."""
    try:
        return from_json(read_text(folder / FILE).encode(), Settings)
    except (OSError, ValueError):
        return None


def write_settings(folder: Path, settings: Settings) -> None:
    """Write the settings to a file that only its owner can read. Keep an unreadable earlier file as `DAMAGED_FILE`."""
    try:
        folder.mkdir(parents=True, exist_ok=True)
        ignore_in_git(folder / FILE)
        if (folder / FILE).is_file() and read_settings(folder) is None:
            ignore_in_git(folder / DAMAGED_FILE)
            (folder / FILE).replace(folder / DAMAGED_FILE)
        replace_file(folder / FILE, msgspec.json.encode(settings).decode(), mode=0o600)
    except OSError as error:
        raise UserError(f"cannot write {folder / FILE} ({error.strerror}): choose another --data-dir") from error
