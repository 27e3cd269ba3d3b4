"""The requests that `shardnet upgrade` sends to one node."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from p2p.node_key import operator_secret
from primitives.errors import InvalidConfig, UserError
from primitives.limits import BlockLimits
from primitives.support.texts import printable
from shardnet.client.rpc import CallRefused, Client, Unreachable, protocol_tags
from shardnet.cluster.health import fetch_health_at
from shardnet.cluster.quorum import parse_report
from shardnet.cluster.upgrading.checks import Committee, Report
from shardnet.cluster.upgrading.consequences import LARGEST_GAS, Limits
from shardnet.cluster.upgrading.versions import Version, Versions, parse_versions

_MESSAGE_LIMITS = ("receiptsPerBlockMax", "outboxBytesPerBlockMax", "channelBacklogMax")
"""The fields of `beacon_getParameters` for `BlockLimits`, in its order."""


class Node:
    """A node whose operator runs the command. `key` is the path of its node key, or None for `dev`, which needs none."""

    def __init__(self, name: str, url: str, key: Path | None) -> None:
        self.name = name
        self.client = Client(url)
        self._url = url
        self._key = key

    def report(self) -> Report:
        """Return the node's state. A failure of a request becomes part of the report."""
        calls = [("shard_getNetwork", ()), ("beacon_getParameters", ()), ("web3_clientVersion", ())]
        try:
            network, parameters, release = self.client.batch(calls, "/beacon")
        except Unreachable:
            return Report(self.name, f"no response from {self.client.url}")
        except CallRefused as error:
            return Report(self.name, str(error))
        report = Report(
            name=self.name,
            release=printable(str(release).rpartition("shardnet/v")[2]),
            versions=parse_versions(parameters),
            is_ready=network["ready"],
            is_dev="minesOnDemand" in network,
            beacon_height=int(network["beacon"]["head"]["number"], 16),
        )
        if report.is_dev:
            return report
        if self._key is None:
            raise InvalidConfig("--rpc", f"{self.name} is not `dev`, so it needs its operator's secret: add --node-key with its node.key")
        health = fetch_health_at(self._url)
        if health is None:
            return replace(report, problems=("its /health does not respond",))
        quorum = parse_report(health)
        return replace(report, problems=tuple(health.get("problems", ())), validators=() if quorum is None else tuple(quorum.validators))

    def versions(self) -> Versions | None:
        """Return the node's versions, or None if it does not respond or is older than 0.4.0."""
        with suppress(CallRefused, Unreachable):
            return parse_versions(self.client.batch([("beacon_getParameters", ())], "/beacon")[0])
        return None

    def check(self, version: Version | None) -> str | None:
        """Return the reason why `accept` would fail, such as a wrong secret, or None if it would succeed."""
        return self._operate("operator_checkUpgrade", version)

    def accept(self, version: Version | None) -> str | None:
        """Make the node accept a version, or withdraw its acceptance if `version` is None. Return the reason for a failure, or None."""
        return self._operate("operator_acceptUpgrade", version)

    def _operate(self, method: str, version: Version | None) -> str | None:
        try:
            secret = "" if self._key is None else operator_secret(self._key)
            self.client.batch([(method, (secret, None if version is None else hex(version.number)))], "/beacon")
        except CallRefused as error:
            return error.message
        except (UserError, OSError) as error:
            return str(error)
        return None

    def committees(self) -> list[Committee]:
        """Return each chain's present and next committee, and each shard's previous one if the node still has it."""
        present = self.client.batch([("beacon_getCommittees", ())], "/beacon")[0]
        epoch = int(present["epoch"], 16)
        epochs = {epoch: present["committees"]}
        for other in (epoch + 1, epoch - 1) if epoch else (1,):
            with suppress(CallRefused):
                epochs[other] = self.client.batch([("beacon_getCommittees", (hex(other),))], "/beacon")[0]["committees"]
        found = []
        for number, chains in epochs.items():
            names = [*(f"shard {shard}" for shard in range(len(chains) - 1)), "the beacon chain"]
            for name, chain in zip(names, chains if number >= epoch else chains[:-1], strict=False):
                weights = {int(member["validator"], 16): int(member["stake"], 16) for member in chain["members"]}
                found.append(Committee(name, number, weights, is_past=number < epoch))
        return found

    def limits(self) -> Limits:
        """Return the network's limits. Development controls can give a shard another gas limit than its genesis has."""
        network, parameters = self.client.batch([("shard_getNetwork", ()), ("beacon_getParameters", ())], "/beacon")
        shards = int(network["shardCount"], 16)
        gas_limit = int(parameters["gasLimit"], 16)
        can_raise = False
        if parameters.get("developerControls"):
            # Only `dev` can exceed the limit of its genesis.
            can_raise = "minesOnDemand" in network or gas_limit >= LARGEST_GAS
            blocks = [self.client.batch([("eth_getBlockByNumber", ("pending", False))], f"/shard/{shard}")[0] for shard in range(shards)]
            gas_limit = min(int(block["gasLimit"], 16) for block in blocks)
        messages = BlockLimits(*(int(parameters[name], 16) for name in _MESSAGE_LIMITS))
        return Limits(gas_limit, can_raise, shards, bool(parameters.get("transactionGasCap")), messages)

    def shard_count(self) -> int:
        return int(self.client.batch([("shard_getNetwork", ())], "/beacon")[0]["shardCount"], 16)

    def crosslinked_block(self, shard: int, version: Version) -> int | None:
        """Return the number of a shard's newest crosslinked block if that block has `version`. Otherwise return None."""
        with suppress(CallRefused, Unreachable), protocol_tags():
            block = self.client.batch([("eth_getBlockByNumber", ("finalized", False))], f"/shard/{shard}")[0]
            if block is not None and block["extraData"].startswith(f"0x{version.number:02x}"):
                return int(block["number"], 16)
        return None
