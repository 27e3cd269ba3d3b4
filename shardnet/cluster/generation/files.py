"""Writes the files of a network: the genesis file, and each node's configuration, identity and validator keys."""

from __future__ import annotations

import json
import secrets
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import tomlkit
from eth_keys.datatypes import PrivateKey

from node.hosting.names import STORE
from node.hosting.predeployed import advise_cap, genesis_accounts
from p2p.node_key import load_or_create_identity
from primitives import bls
from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.economy import EconomyRules
from primitives.errors import InvalidConfig, StartupRefused
from primitives.genesis import ACCOUNTS_MAX, SUPPLY_LIMIT, Genesis, GenesisAccount, GenesisValidator
from primitives.hashing import sha256
from primitives.parameters import Committees, Parameters
from primitives.settings.config_text import parse_config
from shardnet.client.files import sole_writer
from shardnet.client.format import counted
from shardnet.cluster.accounts.alloc import save_alloc
from shardnet.cluster.accounts.stored import PUBLIC, Accounts, write_accounts
from shardnet.cluster.fork_options import fork_parameters
from shardnet.cluster.generation.access import supply_faucet_keys
from shardnet.cluster.generation.configs import edit_config
from shardnet.cluster.generation.growth import ARCHIVE_NODES
from shardnet.cluster.generation.keep import check_keep
from shardnet.cluster.generation.toml_edits import Key, set_values
from shardnet.cluster.layout import NODE_OPTIONS, Layout, Options, changed_settings, replace_file, require_options, write_options
from shardnet.cluster.settings.file import read_saved, update_saved

STAKE_COINS = 1_000
"""Initial stake of each genesis validator."""
SOLO_BUDGET_MS = 1_000
"""Minimum time allowed for executing a block on a single-node network, even if its block time is shorter."""


def write_network(
    out: Path,
    options: Options,
    hosts: Sequence[str] | None = None,
    *,
    has_spare: bool = True,
    accounts: Accounts | None = None,
    alloc: Sequence[GenesisAccount] = (),
    allows_controls: bool = False,
) -> Genesis:
    """Write a new network into the folder `out` and return its genesis. Raise `InvalidConfig` for an invalid option.

    Args:
        out: a folder without a genesis file; created if missing.
        options: the network's options.
        hosts: the host name or address of each node, or None if all run on this machine.
        has_spare: if True, the first `ARCHIVE_NODES` nodes run every shard, even those whose committees they are not on.
        accounts: the network's own accounts, or None for the public ones.
        alloc: further accounts of every shard, which may have code and storage.
        allows_controls: if True, the genesis of a single node allows the development controls, even if `options` do not request them.
    """
    options.check()
    check_keep(options)
    check_supply(options, accounts or PUBLIC, alloc)
    if hosts and len(hosts) != options.nodes:
        raise InvalidConfig(
            "--hosts", f"the list names {len(hosts)} hosts for {counted(options.nodes, 'nodes')}: give one per node, or omit --nodes"
        )
    secret_keys = [_draw_secret_key() for _ in range(options.validators)]
    genesis = _make_genesis(replace(options, dev_controls=True) if allows_controls else options, secret_keys, accounts or PUBLIC, alloc)
    layout = Layout(out)
    with sole_writer(out):
        _require_unused(layout)
        update_saved(out, dict.fromkeys(NODE_OPTIONS) | changed_settings(options))
        _write_nodes(layout, options, secret_keys, hosts, has_spare)
        if accounts is not None:
            write_accounts(layout.accounts, accounts)
            for node in range(options.nodes):
                layout.faucet_key(node).unlink(missing_ok=True)  # an interrupted run may have had another mnemonic
            supply_faucet_keys(layout, options, accounts)
        save_alloc(layout, alloc)
        replace_file(layout.genesis, genesis.to_json())
        write_options(layout, options)
    return genesis


def check_supply(options: Options, accounts: Accounts, alloc: Sequence[GenesisAccount]) -> None:
    """Raise `InvalidConfig` if the balances on all shards and the stakes, or the number of accounts, exceed the limits of a genesis."""
    stakes = options.validators * STAKE_COINS * COIN
    problem = f"with the faucet's, the coins on all shards add up to {SUPPLY_LIMIT // COIN:,} or more"
    if options.shards * sum(accounts.balances.values()) + stakes >= SUPPLY_LIMIT:
        advice = "lower the amounts, or add their unit if they are in wei; for a devnet's genesis file, use --alloc with --cap-balances"
        raise InvalidConfig("--funded-accounts", f"{problem}: {advice}")
    if not alloc:
        return
    merged = genesis_accounts(accounts.balances, accounts.faucet.address, alloc)
    if options.shards * sum(account.balance for account in merged) + stakes >= SUPPLY_LIMIT:
        remedy = advise_cap(accounts.balances, accounts.faucet.address, alloc, options.shards, stakes)
        raise InvalidConfig("--alloc", f"{problem}: {remedy or 'lower the amounts of --funded-accounts'}")
    if len(merged) > ACCOUNTS_MAX:
        raise InvalidConfig("--alloc", f"with the funded ones, the genesis has over {ACCOUNTS_MAX:,} accounts: list fewer")


def _require_unused(layout: Layout) -> None:
    out = layout.folder
    if layout.genesis.exists():
        raise InvalidConfig("--out", f"{layout.genesis} exists already: name another folder, or move this one aside")
    if used := next((path for path in out.glob(f"node-*/{STORE}") if path.parent.name.removeprefix("node-").isdecimal()), None):
        # New keys would overwrite those of the network that has run here.
        raise StartupRefused(f"{layout.genesis} is missing, but {used} exists: restore the file from a backup, or move {out} aside")


def _write_nodes(layout: Layout, options: Options, secret_keys: Sequence[bytes], hosts: Sequence[str] | None, has_spare: bool) -> None:
    names = list(hosts) if hosts else [options.dial_host] * options.nodes
    peer_ids = []
    for node in range(options.nodes):
        layout.node(node).mkdir(parents=True, exist_ok=True)
        peer_ids.append(load_or_create_identity(layout.node_key(node)))
        replace_file(layout.peer_id(node), f"{peer_ids[node]}\n")
        own = options.validators_of(node)
        entries = [_key_entry(index, secret_keys[index]) for index in own]
        replace_file(layout.validator_keys(node), json.dumps(entries, indent=2) + "\n", mode=0o600)
    everyone = [peer_settings(options, node, name, str(peer_ids[node])) for node, name in enumerate(names)]
    for node in range(options.nodes):
        settings = node_settings(options, node, everyone, has_spare=has_spare) | read_saved(layout.folder)
        if hosts:
            settings["allowed_hosts"] = sorted(set(names))
        replace_file(layout.config(node), tomlkit.dumps(settings))


def peer_settings(options: Options, node: int, host: str, peer_id: str) -> dict[str, object]:
    """Return the entry for this node in the `peers` list of the other nodes' configurations."""
    return {"host": host, "port": options.p2p_port + node, "peer_id": peer_id}


def node_settings(options: Options, node: int, everyone: Sequence[Mapping[str, object]], *, has_spare: bool = True) -> dict[str, object]:
    """Return a node's initial configuration. `everyone` has the peer entries of all nodes. For `has_spare`, see `write_network`."""
    settings: dict[str, object] = {
        "genesis": "../genesis.json",
        "data_dir": ".",
        "node_key": "node.key",
        "validator_keys": "validator-keys.json",
        **_ports(options, node),
        **changed_settings(options),
        "peers": [peer for i, peer in enumerate(everyone) if i != node],
    }
    if options.is_sampled and node < ARCHIVE_NODES and has_spare:
        settings["shards"] = list(range(options.shards))
    return settings


def move_network(layout: Layout, options: Options) -> None:
    """Write the network's new ports and host into all node configurations. Raise `InvalidConfig` if a file cannot be read."""
    options.check_resumable()
    before = require_options(layout)
    numbers = {layout.peer_address(options, node).rpartition(":")[2]: node for node in range(options.nodes)}
    for node in range(options.nodes):

        def edit(text: str, node: int = node) -> str:
            values: dict[Key, object] = {(name,): value for name, value in _ports(options, node).items() - _ports(before, node).items()}
            for place, peer in enumerate(parse_config(text).get("peers", ())):
                if (other := numbers.get(peer["peer_id"])) is not None:  # the operator may have added other peers
                    values |= {("peers", place, "host"): options.dial_host, ("peers", place, "port"): options.p2p_port + other}
            return set_values(text, values)

        edit_config(layout.config(node), edit)
    write_options(layout, options)


def _ports(options: Options, node: int) -> dict[str, object]:
    return {
        "listen_host": options.listen_host,
        "rpc_port": options.rpc_port_of(node),
        "metrics_port": options.metrics_port + node,
        "p2p_port": options.p2p_port + node,
    }


def _draw_secret_key() -> bytes:
    return (1 + secrets.randbelow(bls.CURVE_ORDER - 1)).to_bytes(bls.SECRET_KEY_BYTES, "big")


def _fee_key(secret_key: bytes) -> PrivateKey:
    """Derive the key of a validator's fee account from its validator key, so that there is no second secret to lose."""
    return PrivateKey(sha256(b"shardnet fee account" + secret_key))


def _key_entry(index: int, secret_key: bytes) -> dict[str, object]:
    fee_key = _fee_key(secret_key)
    return {
        "index": index,
        "public_key": "0x" + bls.SecretKey(secret_key).public_key.hex(),
        "secret_key": "0x" + secret_key.hex(),
        "fee_address": fee_key.public_key.to_checksum_address(),
        "fee_secret_key": fee_key.to_hex(),
    }


def _make_validator(secret_key: bytes) -> GenesisValidator:
    key = bls.SecretKey(secret_key)
    return GenesisValidator(
        public_key=key.public_key,
        proof_of_possession=key.prove_possession(),
        stake=STAKE_COINS * COIN,
        fee_address=_fee_key(secret_key).public_key.to_canonical_address(),
    )


def _make_genesis(options: Options, secret_keys: Sequence[bytes], accounts: Accounts, alloc: Sequence[GenesisAccount]) -> Genesis:
    # A single node has no peers that must keep up, so a short block time need not limit the work per block.
    budget_ms = max(options.block_time_ms, SOLO_BUDGET_MS) if options.nodes == 1 else options.block_time_ms
    # The controls make unsigned transactions valid, so a validator that joins could spend from any account.
    wants_controls = options.dev_controls is True or accounts.numbered[0].address == TEST_ACCOUNTS[0].address
    timestamp = int(time.time())
    parameters = Parameters(
        **fork_parameters(options.fork_options, timestamp),
        developer_controls=options.nodes == 1 and wants_controls,
        shard_count=options.shards,
        chain_id_base=options.chain_id_base,
        block_time_ms=options.block_time_ms,
        idle_block_time_ms=options.idle_block_time_ms,
        delta_ms=options.network_delay_ms,
        execution_budget_ms=budget_ms,
        build_budget_ms=max(1, budget_ms // 4),
        epoch_length=options.epoch_length,
        economy=EconomyRules() if options.epochs_per_year is None else EconomyRules(year=options.epochs_per_year),
        committees=Committees(options.chosen_committees),
        gas_limit=options.gas_limit,
        inbound_call_gas_max=min(1_000_000, options.gas_limit // 2),
        receipt_gas_max=min(1_000_000, options.gas_limit // 2),
    )
    return Genesis(
        parameters=parameters,
        timestamp=timestamp,
        seed=secrets.token_bytes(32),
        validators=tuple(_make_validator(secret_key) for secret_key in secret_keys),
        accounts=genesis_accounts(accounts.balances, accounts.faucet.address, alloc),
    )
