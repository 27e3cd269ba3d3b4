"""Loads the settings, genesis and keys of a node in a copied folder, with the node's own loaders."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from node.config import load_config
from node.core.local_validators import runs_all_validators
from node.hosting.genesis import load_genesis
from node.rpc.faucet import load_faucet_key
from node.wiring import load_validator_keys
from p2p.node_key import load_key
from primitives.errors import UserError
from primitives.genesis import Genesis
from shardnet.client.abis import load_abis

_VARIABLES = tuple(f"SHARDNET_{name}" for name in ("GENESIS", "DATA_DIR", "NODE_KEY", "VALIDATOR_KEYS", "FAUCET", "FAUCET_KEY", "ABI"))
"""The environment variables that decide which files a node needs."""


@dataclass(slots=True)
class NodeFiles:
    """The state of one node's files, apart from its databases."""

    folder: Path
    genesis: Genesis | None = None
    """None if the genesis file is unknown or unusable."""
    validator_keys: Path | None = None
    """The value of that setting."""
    validators: list[int] | None = None
    """The indices in that file. None if it was not read."""
    peer_count: int = 0
    problems: list[str] = field(default_factory=list)
    """The reasons why the node cannot start."""
    outside: list[Path] = field(default_factory=list)
    """The files that the node needs from outside the copy."""

    @property
    def is_solo(self) -> bool:
        """Whether the network was created with this node alone. Such a node may have peers, but does not sync from observers."""
        if self.validator_keys is None or self.genesis is None:
            return False
        if not self.genesis.parameters.developer_controls:  # Such a node syncs from any peer that it has.
            return not self.peer_count and self.validators is not None and runs_all_validators(self.validators, self.genesis)
        return not self.peer_count if self.validators is None else runs_all_validators(self.validators, self.genesis)


class NodeReader:
    """Reads the nodes in the folder `copy` as if it were at `home`."""

    def __init__(self, copy: Path, home: Path) -> None:
        self._copy = copy
        self._home = home
        self._loaded: dict[Path, Genesis] = {}

    def read(self, folder: Path) -> NodeFiles:
        """Return the state of the node in `folder`. Keys outside the copy are not opened."""
        node = NodeFiles(folder)
        variables = {name: os.environ[name] for name in _VARIABLES if os.environ.get(name)}
        if os.environ.get("COMPOSE_WORKSPACE"):  # There, no value of this variable stops a node.
            variables.pop("SHARDNET_ABI", None)
        with _noting_errors(node, folder / "node.toml"):
            config = load_config(folder / "node.toml", variables)
        if node.problems:
            return node
        node.validator_keys = config.validator_keys
        node.peer_count = len(config.peers)
        self._read_genesis(node, config.genesis)
        # A node creates this key if it is missing.
        if (path := self._inside(node, config.node_key)) and path.exists():
            with _noting_errors(node, path):
                load_key(path)
        if (path := self._inside(node, config.validator_keys)) and node.genesis is not None:
            with _noting_errors(node, path):
                node.validators = list(load_validator_keys(path, node.genesis))
        if config.faucet and (path := self._inside(node, config.faucet_key)):
            with _noting_errors(node, path):
                load_faucet_key(True, path)
        for setting in config.abi:
            # ABIs outside belong to a project, so nobody expects them in a backup.
            if path := self._inside(NodeFiles(folder), setting):
                with _noting_errors(node, path):
                    load_abis([path])
        return node

    def _read_genesis(self, node: NodeFiles, setting: Path) -> None:
        inside = self._inside(node, setting)
        path = inside or self._at_home(setting)
        # A file outside is no fault of the copy, and may be supplied after the restore.
        if inside or os.path.isfile(path):
            with _noting_errors(node if inside else NodeFiles(node.folder), path):
                if path not in self._loaded:
                    self._loaded[path] = load_genesis(path)
                node.genesis = self._loaded[path]

    def _at_home(self, setting: Path) -> Path:
        return Path(os.path.normpath(self._home / setting.relative_to(self._copy) if setting.is_relative_to(self._copy) else setting))

    def _inside(self, node: NodeFiles, setting: Path | None) -> Path | None:
        """Return the place in the copy of the file that a setting names. If the file is outside, note that and return None."""
        if setting is None:
            return None
        path = self._at_home(setting)
        for spelling in (path, Path(os.path.realpath(path))):
            if spelling.is_relative_to(self._home):
                return self._copy / spelling.relative_to(self._home)
        node.outside.append(path)
        return None


@contextmanager
def _noting_errors(node: NodeFiles, path: Path) -> Iterator[None]:
    try:
        yield
    except UserError as error:
        node.problems.append(f"{path} is invalid ({str(error).replace(str(path), path.name)})" if path.exists() else f"{path} is missing")
