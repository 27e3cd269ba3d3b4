"""The network that a run loads: its addresses, and the checks that it is the one that is meant."""

from __future__ import annotations

from dataclasses import dataclass
from urllib.parse import urlsplit, urlunsplit

from primitives.errors import InvalidConfig, UserError
from shardnet.client.rpc import CallRefused, Client

METHOD_UNKNOWN = -32601


@dataclass(frozen=True, slots=True)
class Target:
    """A network that runs."""

    name: str
    urls: tuple[tuple[str, ...], ...]
    """By shard, the addresses that take its transactions."""
    chain_id: int
    """Of shard 0; shard s has this + s."""
    is_shardnet: bool
    """Whether its blocks become final and its shards exchange coins."""

    def url(self, shard: int, connection: int = 0) -> str:
        """The address for a connection. Connections take turns at the nodes, and shards begin at different ones."""
        urls = self.urls[shard]
        return urls[(shard + connection) % len(urls)]

    def require_chain_ids(self) -> None:
        """Refuses a network with other chain ids than those the transactions are signed for.

        Raises:
            UserError: names the address and its chain id.
        """
        for shard, urls in enumerate(self.urls):
            for url in urls:
                client = Client(url)
                found = int(client.call("eth_chainId"), 16)
                client.close()
                if found != self.chain_id + shard:
                    raise UserError(f"{url} has chain id {found}, not {self.chain_id + shard}: nothing was sent to it; start again")


def running_network(url: str, chain_id: int, shards: int) -> Target:
    """The network that answers at an address.

    Args:
        url: JSON-RPC address of any shard of a shardnet, or of another Ethereum node.
        chain_id: which shard 0 must have.
        shards: how many of its shards are loaded.

    Raises:
        InvalidConfig: it is another network, or has fewer shards.
    """
    client, is_shardnet = Client(url), True
    try:
        entries = client.call("shard_getNetwork")["shards"]
        found, urls = int(entries[0]["chainId"], 16), [_at(url, entry["endpoint"]) for entry in entries]
    except CallRefused as error:
        if error.code != METHOD_UNKNOWN:
            raise
        found, urls, is_shardnet = int(client.call("eth_chainId"), 16), [url], False
    finally:
        client.close()
    if found != chain_id:
        raise InvalidConfig("--rpc", f"{url} has chain id {found}, not {chain_id}: add --chain-id {found} if you mean to spend there")
    if shards > len(urls):
        raise InvalidConfig("--shards", f"{url} serves {len(urls)}, not {shards}: ask for that many or fewer")
    return Target(url, tuple((address,) for address in urls[:shards]), chain_id, is_shardnet)


def _at(url: str, path: str) -> str:
    parts = urlsplit(url)
    return urlunsplit((parts.scheme, parts.netloc, path, "", ""))
