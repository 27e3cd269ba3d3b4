"""Checks that nodes can start from a copy (docs/reference/data-folder.md#checks-of-a-copy).

The checks are those of `up` and of the nodes. They change a folder: `up` recreates files, and LevelDB rewrites a database that it opens.
So they run on a second copy, which consists mostly of hard links. A loss that the network survives is only a warning.
"""

from __future__ import annotations

import os
import shutil
from contextlib import suppress
from pathlib import Path

from node.controls.snapshots import Snapshots
from node.driver.inventory import Inventory, take_inventory
from node.hosting.names import STORE, store_of
from primitives.errors import StartupRefused, UserError
from primitives.genesis import Genesis
from shard.database import LevelDatabase
from shardnet.cluster import copies
from shardnet.cluster.accounts.stored import own_accounts
from shardnet.cluster.backups import folders
from shardnet.cluster.backups.node_files import NodeFiles, NodeReader
from shardnet.cluster.generation.access import supply_faucet_keys
from shardnet.cluster.generation.rebuild import rebuild_nodes
from shardnet.cluster.layout import Layout, Options, read_options


def require_startable(draft: Path, source: Path, home: Path, remedy: str) -> list[str]:
    """Raise `StartupRefused` if `draft`, a copy of `source`, could not start at `home`. Return warnings of lesser losses."""
    scratch = draft.with_name("trial")
    _link_tree(draft, scratch)
    trial = _Trial(scratch, home)
    try:
        trial.run()
    except StartupRefused as error:
        raise StartupRefused(str(error).replace(str(scratch), str(source))) from error
    if trial.refusals:
        _require_usable_disk(draft)
        problems = "; ".join(dict.fromkeys(trial.refusals)).replace(str(scratch), str(source))
        raise StartupRefused(f"{source} could not start, because {problems}: {remedy}")
    shutil.rmtree(scratch)
    return [warning.replace(str(scratch), str(source)) for warning in dict.fromkeys(trial.warnings)]


def _require_usable_disk(draft: Path) -> None:
    """Raise `StartupRefused` if not even a new database opens beside `draft`. The fault is then not in the folder that was copied."""
    probe = draft.with_name("probe")
    try:
        LevelDatabase(probe).close()
    except StartupRefused as error:
        raise StartupRefused(str(error).replace(str(probe), f"a copy in {draft.parent.parent}", 1)) from error


def _link_tree(source: Path, target: Path) -> None:
    """Copy a folder that has no symbolic links. Only databases write files in place, so all other files and the tables are shared."""
    target.mkdir()
    is_database = (source / "CURRENT").exists() and source.parent.parent.name != "snapshots"
    for path in source.iterdir():
        copy = target / path.name
        if path.is_dir():
            _link_tree(path, copy)
            continue
        if not is_database or path.suffix == ".ldb":
            with suppress(OSError):  # some file systems have no hard links
                os.link(path, copy)
        if not copy.exists():
            shutil.copyfile(path, copy)


class _Trial:
    """The checks of one disposable folder, and their findings."""

    def __init__(self, folder: Path, home: Path) -> None:
        self._layout = Layout(folder)
        self._home = home
        self._reader = NodeReader(folder, home)
        self.refusals: list[str] = []
        self.warnings: list[str] = []

    def run(self) -> None:
        folder = self._layout.folder
        if (options := read_options(self._layout)) is not None:
            self._check_network(options)
            return
        # A node without a configuration file, such as an observer or a pod, has no known genesis.
        for data in folders.data_folders(folder):
            if (data / "node.toml").exists():
                node = self._reader.read(data)
                is_machine = data != folder and data.name.startswith("node-")
                self._check_nodes([node], is_whole=node.is_solo, failures_max=0 if node.is_solo or is_machine else 1)

    def _check_network(self, options: Options) -> None:
        layout = self._layout
        # A machine may also hold the files of nodes that run elsewhere.
        used = {path.parent.name for folder in (layout.folder, self._home) for path in folders.databases(folder)}
        local = [node for node in options.here if layout.node(node).name in used]
        tolerated = (options.nodes - 1) // 3
        if options.hosts is None:
            # `up` may start this folder. It fails if any node does, but the other nodes can be started by hand.
            self._recreate_files(options)
            if options.only is None and options.nodes - len(local) <= tolerated:
                local = list(options.here)
        for node in range(options.nodes):
            if node not in options.here and folders.databases(layout.node(node)):
                self.warnings.append(f"{layout.config(node)} is missing, so that node will not start")
            elif (node in local or (node in options.here and options.hosts is None)) and not folders.databases(layout.node(node)):
                self.warnings.append(f"{layout.node(node)} holds no chains")
        nodes = [self._reader.read(layout.node(node)) for node in local]
        tolerated -= sum(node.validators == [] and not node.problems for node in nodes)
        self._check_nodes(nodes, is_whole=len(local) == options.nodes, failures_max=max(0, min(tolerated, len(local) - 1)))

    def _recreate_files(self, options: Options) -> None:
        """Recreate missing files as `up` does. If that fails, the check of each node names the file at fault."""
        layout = self._layout
        try:
            accounts = own_accounts(layout)
        except UserError:
            self.warnings.append(f"{layout.accounts} is invalid: repair it before you start the network")
            accounts = None
        with suppress(UserError):
            for node in rebuild_nodes(layout, options):
                if self._reader.read(layout.node(node)).validator_keys == layout.validator_keys(node):
                    self.warnings.append(f"{layout.validator_keys(node)} is missing, so node {node} will not vote")
            if accounts is not None:
                supply_faucet_keys(layout, options, accounts)

    def _check_nodes(self, nodes: list[NodeFiles], *, is_whole: bool, failures_max: int) -> None:
        """Check nodes of which `failures_max` may fail to start. `is_whole` means that they are all nodes of the genesis."""
        genesis = next((node.genesis for node in nodes if node.genesis is not None), None)
        found = [] if genesis is None else [_inventory(node.folder, genesis) for node in nodes]
        for node, inventory in zip(nodes, found, strict=False):
            node.problems += [f"a database cannot be opened ({inventory.refusal})"] if inventory.refusal else []
            node.problems += copies.damaged_databases([inventory])
        problems = [problem for node in nodes for problem in node.problems]
        has_no_usable_data = bool(found) and all(each.refusal or each.damaged for each in found)
        if has_no_usable_data or sum(bool(node.problems) for node in nodes) > failures_max:
            self.refusals += problems
            return
        self.warnings += [f"{problem}: repair it before you start that node" for problem in problems]
        self.warnings += [f"{path} is outside the folder, and not in the backup: keep a copy" for node in nodes for path in node.outside]
        self.warnings += [f"{problem}, so that node must catch up from a peer" for problem in copies.older_databases(found)]
        if is_whole and genesis is not None:
            self._check_losses(nodes, [each for each in found if not each.refusal], genesis)

    def _check_losses(self, nodes: list[NodeFiles], found: list[Inventory], genesis: Genesis) -> None:
        """Refuse the loss of a database on all nodes of the genesis, unless the folder shows that a further node may have it."""
        lost = copies.lost_databases(found, genesis.parameters.shard_count)
        has_listed_peer = any(node.peer_count >= len(nodes) for node in nodes)
        has_further_folder = not {node.folder for node in nodes}.issuperset(folders.data_folders(self._layout.folder))
        if any(each.has_later_validators for each in found) or (not nodes[0].is_solo and (has_listed_peer or has_further_folder)):
            advice = "the network runs only if a node that joined later has it, so delete no other copy"
            self.warnings += [f"{problem}: {advice}" for problem in lost]
        else:
            self.refusals += lost


def _inventory(folder: Path, genesis: Genesis) -> Inventory:
    """Return the databases that a node finds after it has finished an interrupted revert."""
    Snapshots(folder, (STORE, *map(store_of, range(genesis.parameters.shard_count)))).finish()
    return take_inventory(folder, genesis)
