"""The commands, JSON-RPC calls and explorer pages that are measured on a running network."""

from __future__ import annotations

import http.client
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass
from functools import partial

from benchmarks.age.traffic import MAILBOX, ROUND_BLOCKS, TOKEN_CODE, account, address_of, move_id
from benchmarks.cluster import BenchmarkNetwork
from primitives.errors import UserError
from shard.contracts import MOVER, OUTBOX
from shard.executor.queries.reads import INDEXED_BLOCKS_MAX
from shard.transactions.rlp import creation_address
from shardnet.client.api.messages import get_messages
from shardnet.client.rpc import Client, ShardClient

TIMEOUT_SECONDS = 240.0
RECENT_BLOCKS = 200
PAGE_MS = 3_000
"""How long a page stays open, on a clock that stops during requests. So it polls equally often on a slow machine."""
_BROWSER_FLAGS = (
    "--headless",
    "--no-sandbox",
    "--disable-gpu",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-dev-shm-usage",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    f"--virtual-time-budget={PAGE_MS}",
    "--dump-dom",
)
_LISTING_ROUTE = "/economy/{sender}"
"""This page lists every unsettled delegation, and the traffic keeps adding them."""
_SENDER = "0x" + account(0).hex()
_RECEIVER = "0x" + account(2).hex()
_TOKEN = "0x" + address_of(TOKEN_CODE).hex()
_MOVED = "0x" + creation_address(account(1), 0).hex()
_MAILBOX = "0x" + address_of(MAILBOX.creation_code).hex()


@dataclass(frozen=True, slots=True)
class Read:
    """An operation on a running network. `run` raises `UserError` if it fails."""

    name: str
    run: Callable[[], object]
    may_grow: bool = False


@dataclass(frozen=True, slots=True)
class Samples:
    """The things on shard 0 that the operations look up."""

    height: int
    first_transaction: str
    """Hash of the oldest transaction that sent a message."""
    last_transaction: str
    first_message: str

    @classmethod
    def find(cls, rpc: ShardClient) -> Samples:
        """Return the samples of a running network."""
        height = int(rpc.call("eth_blockNumber"), 16)
        first = rpc.call("eth_getLogs", _filter(OUTBOX, 0, 3 * ROUND_BLOCKS))[0]["transactionHash"]
        last = rpc.call("eth_getLogs", _filter(OUTBOX, height - RECENT_BLOCKS, height))[-1]["transactionHash"]
        return cls(height, first, last, get_messages(rpc, first)[0].id)


def _filter(address: bytes, first: int, last: int) -> dict[str, str]:
    return {"address": "0x" + address.hex(), "fromBlock": hex(first), "toBlock": hex(last)}


def commands(cluster: BenchmarkNetwork, samples: Samples) -> Iterator[Read]:
    """Yield each command that reads a network, and then one that writes."""
    lines = (
        "status",
        "logs",
        "pool list",
        "balance 0",
        "audit",
        "call {token} totalSupply()(uint256)",
        "token balance {token} 2",
        "trace {first}",
        "trace {last}",
        "pay list --from 0",
        "placement show",
        "placement advise",
        "placement choose --uses {moved}",
        "stake list",
        "stake show 2",
        "gov list",
        "economy --epochs 3",
        "send --from 3 --to 4 --value 1 --to-shard 1 --dry-run",
        "send --from 3 --to 4 --value 1",
    )
    # These list every failed job and every unsettled delegation, and the traffic keeps adding both.
    listings = ("jobs", "stake show 0")
    for line in (*listings, *lines):
        words = line.format(token=_TOKEN, moved=_MOVED, first=samples.first_transaction, last=samples.last_transaction).split()
        yield Read(f"shardnet {line}", partial(cluster.run, *words), line in listings)


def calls(cluster: BenchmarkNetwork, client: Client, samples: Samples) -> Iterator[Read]:
    """Yield the JSON-RPC calls that reach into the history, and the requests of a monitor."""
    height = samples.height
    first = max(0, height + 1 - INDEXED_BLOCKS_MAX)
    bounded: dict[str, tuple[object, ...]] = {
        "eth_getLogs, newest blocks": (_filter(OUTBOX, height - RECENT_BLOCKS, height),),
        "eth_getLogs, oldest blocks": (_filter(OUTBOX, 0, RECENT_BLOCKS),),
        "eth_getLogs, widest range, no match": (_filter(account(2), first, height),),
        "eth_getProof, block 10": (_SENDER, [], hex(10)),
        "eth_feeHistory": (hex(RECENT_BLOCKS), "latest", [50]),
        "ots_searchTransactionsBefore": (_SENDER, 0, 25),
        "ots_getTransactionBySenderAndNonce": (_SENDER, 5),
        "ots_getContractCreator": (_TOKEN,),
        "shard_getReceiptProof, oldest": (samples.first_transaction,),
        "shard_getReceiptProof, newest": (samples.last_transaction,),
        "shard_getMove": ("0x" + move_id(1).hex(),),
        "shard_locate": (_MOVED,),
        "beacon_getFinality": ("0x0", "0x0"),
        "beacon_getEvidence": (),
    }
    for name, arguments in bounded.items():
        yield Read(name, partial(client.call, name.partition(",")[0], *arguments))
    yield Read("eth_getLogs, widest range, every move", partial(client.call, "eth_getLogs", _filter(MOVER, first, height)), may_grow=True)
    for path in ("/health", "/metrics"):
        yield Read(f"GET {path}", partial(get, cluster.options.metrics_port, path))


def get(port: int, path: str) -> bytes:
    """Return the body at a path of a local HTTP server. Raise `UserError` unless the status is 200."""
    with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_SECONDS)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        body = response.read()
    if response.status != http.client.OK:
        raise UserError(f"the response has status {response.status}")
    return body


def pages(cluster: BenchmarkNetwork, browser: str, samples: Samples) -> Iterator[Read]:
    """Yield a first visit to each page of the explorer. `browser` is the path of Chromium."""
    routes = (
        "/",
        "/shard/0",
        "/shard/0/block/10",
        "/shard/0/tx/{first}",
        "/transactions",
        "/address/{sender}",
        "/address/{receiver}",
        "/address/{moved}",
        "/address/{mailbox}",
        "/contract/{token}",
        "/messages",
        "/message/{message}",
        "/validators",
        "/beacon",
        "/beacon/block/10",
        "/placement",
        "/supply",
        "/economy",
        "/economy/{receiver}",
        _LISTING_ROUTE,
        "/revenue",
        "/wallet",
        "/wallet/{token}",
        "/faucet",
        "/search/{first}",
    )
    values = {"sender": _SENDER, "receiver": _RECEIVER, "moved": _MOVED, "mailbox": _MAILBOX, "token": _TOKEN}
    for route in routes:
        path = route.format(first=samples.first_transaction, message=samples.first_message, **values)
        yield Read(f"explorer {route}", partial(_visit, browser, f"{cluster.options.explorer_url(0)}#{path}"), route == _LISTING_ROUTE)


def _visit(browser: str, url: str) -> None:
    with tempfile.TemporaryDirectory(prefix="shardnet-browser-", ignore_cleanup_errors=True) as profile:
        command = [browser, *_BROWSER_FLAGS, f"--user-data-dir={profile}", url]
        try:
            page = subprocess.run(command, capture_output=True, text=True, check=False, timeout=TIMEOUT_SECONDS).stdout
        except subprocess.TimeoutExpired:
            raise UserError(f"the page has not loaded after {TIMEOUT_SECONDS:g} s") from None
    title = page.partition("<title>")[2].partition("</title>")[0]
    if not title.endswith(" · shardnet") or title.startswith(("Error", "Not found")):
        raise UserError(f"the page has the title {title!r}")
