"""The endpoints of the network under load, and checks that it is the intended network."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass
from urllib.parse import urlsplit, urlunsplit

import psutil

from primitives.api.network import Network
from primitives.errors import InvalidConfig, UserError
from shardnet.client.api.network import get_network
from shardnet.client.endpoints import has_credentials
from shardnet.client.rpc import CallRefused, Client

METHOD_UNKNOWN = -32601


@dataclass(frozen=True, slots=True)
class Target:
    """A running network to send load to."""

    name: str
    urls: tuple[tuple[str, ...], ...]
    """The JSON-RPC URLs that accept transactions, for each shard."""
    chain_id: int
    """Chain id of shard 0. Shard s has this id plus s."""
    is_shardnet: bool
    """Whether the target is a shardnet network, with finality and cross-shard transfers."""
    process_ids: Callable[[], Iterable[int]] | None = None
    """Function that lists all processes of the network, or None if the benchmark did not start it."""
    ran_natively: Callable[[], bool | None] = lambda: None
    """Function that returns whether all contracts have run as native code so far, or None if that is unknown."""

    def cpu_seconds(self) -> float | None:
        """Return the CPU time that the network's processes and their exited children have used, or None if they are unknown."""
        if self.process_ids is None:
            return None
        seconds = 0.0
        for process_id in self.process_ids():
            with suppress(psutil.NoSuchProcess):
                times = psutil.Process(process_id).cpu_times()
                seconds += times.user + times.system + times.children_user + times.children_system
        return seconds

    def url(self, shard: int, connection: int = 0) -> str:
        """Return the URL for a connection to a shard. Connections rotate over the nodes, and each shard starts at a different node."""
        urls = self.urls[shard]
        return urls[(shard + connection) % len(urls)]

    def describe_unused(self, nodes: Iterable[str], connections: int) -> list[str]:
        """Return a warning for each of the URLs `nodes` that gets none of the `connections` to any shard."""
        hosts = {urlsplit(url).netloc for urls in self.urls for url in urls}
        used = {urlsplit(self.url(shard, connection)).netloc for shard in range(len(self.urls)) for connection in range(connections)}
        warnings = []
        for node in nodes:
            if urlsplit(node).netloc not in hosts:
                warnings.append(f"{node} gets no load, because it hosts none of the loaded shards: raise --shards, or leave it out")
            elif urlsplit(node).netloc not in used:
                warnings.append(f"{node} gets no load, because there are too few connections: raise --connections and --senders")
        return warnings

    def require_chain_ids(self) -> None:
        """Raise `UserError` if an endpoint's chain id differs from the one that the transactions are signed for."""
        for shard, urls in enumerate(self.urls):
            for url in urls:
                client = Client(url)
                found = int(client.call("eth_chainId"), 16)
                client.close()
                if found != self.chain_id + shard:
                    raise UserError(f"{url} has chain id {found} instead of {self.chain_id + shard}: check which network runs at that URL")


def process_cpu_seconds(process_id: int) -> float:
    """Return the CPU time of one process with all its threads, precisely enough to time a few requests."""
    if sys.platform == "linux":
        # This is the id that clock_getcpuclockid(3) returns. psutil would count in ticks of 10 ms.
        return time.clock_gettime(~process_id << 3 | 2)
    times = psutil.Process(process_id).cpu_times()
    return times.user + times.system


def running_network(url: str, chain_id: int, shards: int) -> Target:
    """Discover the first `shards` shards of the network at `url`, which may also be any other Ethereum node.

    Raises `InvalidConfig` if shard 0 does not have `chain_id`, or if the network has fewer shards.
    """
    client = Client(url)
    is_shardnet = True
    _require_plain(url)
    try:
        entries = get_network(client).shards
        found = int(entries[0].chain_id)
        urls = [_at(url, entry.endpoint) for entry in entries]
    except CallRefused as error:
        if error.code != METHOD_UNKNOWN:
            raise
        found = int(client.call("eth_chainId"), 16)
        urls = [url]
        is_shardnet = False
    finally:
        client.close()
    if found != chain_id:
        raise InvalidConfig("--rpc", f"{url} has chain id {found}, not {chain_id}: add --chain-id {found} to spend coins on that chain")
    if shards > len(urls):
        raise InvalidConfig("--shards", f"the network at {url} has fewer than {shards} shards: use --shards {len(urls)} or less")
    return Target(url, tuple((address,) for address in urls[:shards]), chain_id, is_shardnet)


def running_nodes(urls: Sequence[str], chain_id: int, shards: int) -> Target:
    """Return a target that sends each of the first `shards` shards to those nodes at `urls` that host it.

    A single node gets every shard, and forwards those that it does not host. Raises `InvalidConfig` like `running_network`, and if
    several nodes belong to different networks or leave a shard without a host.
    """
    first = running_network(urls[0], chain_id, shards)
    if len(urls) == 1:
        return first
    networks = {url: _describe_network(url) for url in urls}
    for url, network in networks.items():
        if network.genesis_root != networks[urls[0]].genesis_root:
            raise InvalidConfig("--rpc", f"{urls[0]} and {url} belong to different networks: name only nodes with the same genesis")
    hosts = []
    for shard in range(shards):
        entries = {url: network.shards[shard] for url, network in networks.items()}
        hosts.append(tuple(_at(url, entry.endpoint) for url, entry in entries.items() if entry.hosted))
        if not hosts[-1]:
            raise InvalidConfig("--rpc", f"none of these nodes hosts shard {shard}: add --rpc with a node that does")
    return Target(f"{len(urls)} nodes", tuple(hosts), chain_id, is_shardnet=True)


def _describe_network(url: str) -> Network:
    with closing(Client(url)) as client:
        _require_plain(url)
        try:
            return get_network(client)
        except CallRefused as error:
            if error.code != METHOD_UNKNOWN:
                raise
            raise InvalidConfig("--rpc", f"{url} is not a shardnet node: leave it out, or load it alone") from error


def _require_plain(url: str) -> None:
    if not url.startswith("http://") or has_credentials(url):
        raise InvalidConfig("--rpc", "the URL is not plain HTTP, or contains credentials: use http://HOST:PORT")


def _at(url: str, path: str) -> str:
    parts = urlsplit(url)
    return urlunsplit((parts.scheme, parts.netloc, path, "", ""))
