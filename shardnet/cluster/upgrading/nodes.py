"""The requests that `shardnet upgrade` sends to one node."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from msgspec import UNSET

from p2p.node_key import operator_secret
from primitives.api.network import Network
from primitives.api.parameters import NetworkParameters
from primitives.errors import InvalidConfig, UserError
from primitives.limits import BlockLimits
from primitives.support.texts import printable
from shardnet.client.api.beacon import BeaconEndpoint
from shardnet.client.api.committees import get_committees
from shardnet.client.api.network import get_network, get_shard_count
from shardnet.client.api.parameters import get_parameters
from shardnet.client.api.reading import InvalidResult, parse
from shardnet.client.rpc import CallRefused, Client, Unreachable, protocol_tags
from shardnet.cluster.health import fetch_health_at
from shardnet.cluster.operator_calls import call_as_operator
from shardnet.cluster.quorum import parse_report
from shardnet.cluster.upgrading.checks import Committee, Report
from shardnet.cluster.upgrading.consequences import LARGEST_GAS, Limits
from shardnet.cluster.upgrading.versions import Version, Versions, fetch_versions, reported_versions


class Node:
    """A node whose operator runs the command. `key` is the path of its node key, or None for `dev`, which needs none."""

    def __init__(self, name: str, url: str, key: Path | None) -> None:
        self.name = name
        self.client = Client(url)
        self._beacon = BeaconEndpoint(self.client)
        self._url = url
        self._key = key

    def report(self) -> Report:
        """Return the node's state. A failure of a request becomes part of the report."""
        calls = [("shard_getNetwork", ()), ("beacon_getParameters", ()), ("web3_clientVersion", ())]
        try:
            raw_network, raw_parameters, release = self.client.batch(calls, "/beacon")
            network = parse("shard_getNetwork", raw_network, Network)
            parameters = parse("beacon_getParameters", raw_parameters, NetworkParameters)
            versions = reported_versions(parameters)
        except Unreachable:
            return Report(self.name, f"no response from {self.client.url}")
        except (CallRefused, InvalidResult) as error:
            return Report(self.name, str(error))
        report = Report(
            name=self.name,
            release=printable(str(release).rpartition("shardnet/v")[2]),
            versions=versions,
            is_ready=network.ready,
            is_dev=network.mines_on_demand is not UNSET,
            beacon_height=int(network.beacon.head.number),
        )
        if report.is_dev:
            return report
        if self._key is None:
            raise InvalidConfig("--rpc", f"{self.name} is not `dev`, so it needs its operator's key: add --node-key with its node.key")
        health = fetch_health_at(self._url)
        if health is None:
            return replace(report, problems=("its /health does not respond",))
        quorum = parse_report(health)
        return replace(report, problems=tuple(health.get("problems", ())), validators=() if quorum is None else tuple(quorum.validators))

    def versions(self) -> Versions | None:
        """Return the node's versions, or None if it does not respond with valid ones."""
        with suppress(CallRefused, Unreachable):
            return fetch_versions(self.client)
        return None

    def check(self, version: Version | None) -> str | None:
        """Return the reason why `accept` would fail, such as a wrong key, or None if it would succeed."""
        return self._operate("operator_checkUpgrade", version)

    def accept(self, version: Version | None) -> str | None:
        """Make the node accept a version, or withdraw its acceptance if `version` is None. Return the reason for a failure, or None."""
        return self._operate("operator_acceptUpgrade", version)

    def _operate(self, method: str, version: Version | None) -> str | None:
        try:
            secret = "" if self._key is None else operator_secret(self._key)
            call_as_operator(self.client, secret, method, (None if version is None else hex(version.number),), "/beacon")
        except CallRefused as error:
            return error.message
        except (UserError, OSError) as error:
            return str(error)
        return None

    def committees(self) -> list[Committee]:
        """Return each chain's present and next committee, and each shard's previous one if the node still has it."""
        present = get_committees(self._beacon)
        epoch = int(present.epoch)
        epochs = {epoch: present.committees}
        for other in (epoch + 1, epoch - 1) if epoch else (1,):
            with suppress(CallRefused):
                epochs[other] = get_committees(self._beacon, other).committees
        found = []
        for number, chains in epochs.items():
            names = [*(f"shard {shard}" for shard in range(len(chains) - 1)), "the beacon chain"]
            for name, chain in zip(names, chains if number >= epoch else chains[:-1], strict=False):
                weights = {int(member.validator): int(member.stake) for member in chain.members}
                found.append(Committee(name, number, weights, is_past=number < epoch))
        return found

    def limits(self) -> Limits:
        """Return the network's limits. Development controls can give a shard another gas limit than its genesis has."""
        parameters = get_parameters(self._beacon)
        shards = int(parameters.shard_count)
        gas_limit = int(parameters.gas_limit)
        can_raise = False
        if parameters.developer_controls:
            # Only `dev` can exceed the limit of its genesis.
            can_raise = get_network(self._beacon).mines_on_demand is not UNSET or gas_limit >= LARGEST_GAS
            blocks = [self.client.batch([("eth_getBlockByNumber", ("pending", False))], f"/shard/{shard}")[0] for shard in range(shards)]
            gas_limit = min(int(block["gasLimit"], 16) for block in blocks)
        messages = BlockLimits(
            receipts_per_block_max=int(parameters.receipts_per_block_max),
            outbox_bytes_per_block_max=int(parameters.outbox_bytes_per_block_max),
            channel_backlog_max=int(parameters.channel_backlog_max),
        )
        return Limits(gas_limit, can_raise, shards, parameters.transaction_gas_cap, messages)

    def shard_count(self) -> int:
        return get_shard_count(self._beacon)

    def crosslinked_block(self, shard: int, version: Version) -> int | None:
        """Return the number of a shard's newest crosslinked block if that block has `version`. Otherwise return None."""
        with suppress(CallRefused, Unreachable), protocol_tags():
            block = self.client.batch([("eth_getBlockByNumber", ("finalized", False))], f"/shard/{shard}")[0]
            if block is not None and block["extraData"].startswith(f"0x{version.number:02x}"):
                return int(block["number"], 16)
        return None
