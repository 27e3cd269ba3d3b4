"""Under a flood of each kind of message, finality continues, memory stays bounded and the flooder is banned.

All floods hit one node of one network, each from a fresh key. The last test checks their combined effect. `make floods` covers every kind
of message. The default run has one flood per entry point, because tests/p2p checks the limits of every kind.

The nodes run `strict_node`, so no flood has to outrun a rate limit.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from libp2p.crypto.secp256k1 import create_new_key_pair
from libp2p.peer.id import ID
from libp2p.pubsub.pb import rpc_pb2

from p2p.adapter.frames import frame_of
from p2p.limits import GOSSIP_LIMITS, REQUEST_LIMITS
from p2p.messages import (
    AncestryOf,
    BlocksByRange,
    BlocksByRoot,
    BundleByNonce,
    CertificatesByView,
    CheckpointAfter,
    ConsensusBatch,
    Finality,
    Peers,
    Pooled,
    RpcCall,
    StateOf,
    Status,
    TransactionBatch,
    encode_request,
)
from p2p.topics import TopicKind
from primitives.receipts import Bundle, CrossShardReceipt
from primitives.votes import EMPTY_SIGNATURE, Certificate, Instance, Vote, VoteKind
from shardnet.cluster import processes
from tests.e2e.flooder import Flood, Target, gossip, never_read, raw, requests, run, silent_streams, write_messages
from tests.e2e.harness import ROOT, NodeCluster, make_options, running, wait_for
from tests.p2p.adapter.harness import Attacker
from tests.p2p.adapter.test_traps_crash import forged

ALL = os.environ.get("FLOODS") == "all"
STRICT_NODE = "tests.e2e.hostile.strict_node"
MESSAGES_MAX = 1_000_000
BLOCKS_DURING_A_FLOOD = 2
REFUSED_MIN = 20
MEMORY_GROWTH_MAX_BYTES = 96 * 1024 * 1024
"""The allowed growth of the flooded node's process over all floods."""
RECEIPT = CrossShardReceipt(1, 0, 10**6, 0, b"\1" * 20, b"\2" * 20, 5, 0, 0, b"\0" * 20, b"")
PAYLOADS = {
    TopicKind.CONSENSUS: ConsensusBatch().encode(),
    TopicKind.TRANSACTIONS: TransactionBatch(()).encode(),
    TopicKind.RECEIPTS: Bundle(1, 0, 10**6, b"\0" * 32, (RECEIPT,)).encode(),
}

LARGEST = TransactionBatch((b"\x02" * 100_000, b"\x02" * 100_000)).encode()


def payload_of(kind: type, target: Target) -> bytes:
    """Return a valid request of this kind, for use in a flood."""
    questions = {
        Status: Status(target.cluster.genesis.root, ()),
        BlocksByRange: BlocksByRange(0, 1, 64),
        BlocksByRoot: BlocksByRoot(0, (b"\1" * 32,) * 16),
        CertificatesByView: CertificatesByView(Instance(0, 0), 1, 10**6),
        BundleByNonce: BundleByNonce(0, 1, 0, 1),
        Peers: Peers(0),
        Finality: Finality(Certificate(Instance(0, 0), 1, VoteKind.FINALIZE, b"\1" * 32, (True,), EMPTY_SIGNATURE)),
        RpcCall: RpcCall(0, b'{"jsonrpc":"2.0","id":1,"method":"eth_chainId","params":[]}'),
        AncestryOf: AncestryOf(0, b"\1" * 32),
        StateOf: StateOf(0, ()),
        Pooled: Pooled(0, bytes(32)),
        CheckpointAfter: CheckpointAfter(0),
    }
    assert set(questions) == set(REQUEST_LIMITS), "every request type can be flooded"
    return encode_request(questions[kind])


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    with ExitStack() as stack:
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(processes, "_MODULE", STRICT_NODE)
            patch.setenv("PYTHONPATH", str(ROOT), prepend=os.pathsep)
            cluster = stack.enter_context(running(tmp_path_factory.mktemp("floods") / "network", make_options(idle_block_time_ms=1000)))
        assert STRICT_NODE in cluster.processes[0].args
        cluster.wait_growth(0, 2)
        yield cluster


@pytest.fixture(scope="module")
def target(cluster: NodeCluster) -> Target:
    return Target.of(cluster, 0)


@pytest.fixture(scope="module")
def memory_before(cluster: NodeCluster) -> int:
    return resident_bytes(cluster)


@pytest.fixture(scope="module", autouse=True)
def deaf_peer(target: Target, memory_before: int) -> threading.Thread:
    """Run a peer that never reads, in parallel with all floods."""
    thread = threading.Thread(target=run, args=(never_read, target, lambda: False, 300.0), daemon=True)
    thread.start()
    return thread


@pytest.fixture(autouse=True)
def _logs_with_a_failure(cluster: NodeCluster) -> Iterator[None]:
    yield
    print(cluster.logs())
    cluster.require_alive()


def resident_bytes(cluster: NodeCluster) -> int:
    pages = int(Path(f"/proc/{cluster.processes[0].pid}/statm").read_text().split()[1])
    return pages * 4096


def total(cluster: NodeCluster, name: str, node: int = 0, **labels: str) -> float:
    wanted = set(labels.items())
    return sum(value for (found, has), value in cluster.scrape(node).items() if found == name and wanted <= set(has))


def hits(cluster: NodeCluster, *limits: str) -> float:
    return sum(total(cluster, "shardnet_limit_hits_total", limit=limit) for limit in limits)


def require_banned(cluster: NodeCluster, target: Target, flood: Flood, *limits: str) -> int:
    """Flood until the sender is banned, and assert that the chains continue and one of `limits` was hit.

    Return the number of messages sent.
    """
    heights = [chain.finalized.number for chain in cluster.chains(0)]
    banned, before = total(cluster, "shardnet_peers_banned_total"), hits(cluster, *limits)

    def is_over() -> bool:
        return total(cluster, "shardnet_peers_banned_total") > banned

    sent = run(flood, target, is_over)
    assert sent > 0
    assert is_over()
    assert not limits or hits(cluster, *limits) > before
    for node in (0, 1):
        cluster.wait_growth(node, BLOCKS_DURING_A_FLOOD, heights)
    return sent


@pytest.mark.parametrize("kind", TopicKind if ALL else [TopicKind.CONSENSUS])
def test_gossip_flood_gets_the_sender_banned(cluster: NodeCluster, target: Target, kind: TopicKind) -> None:
    limit = f"{GOSSIP_LIMITS[kind].name}_rate"
    sent = require_banned(cluster, target, gossip(kind, PAYLOADS[kind], MESSAGES_MAX), limit)
    assert sent < MESSAGES_MAX


@pytest.mark.parametrize("kind", [kind for kind, limit in REQUEST_LIMITS.items() if limit.is_blamed] if ALL else [BlocksByRange])
def test_request_flood_gets_the_sender_banned(cluster: NodeCluster, target: Target, kind: type) -> None:
    payload, limit = payload_of(kind, target), f"{REQUEST_LIMITS[kind].name}_rate"
    require_banned(cluster, target, requests(payload, 5000), limit)


def test_flood_of_silent_streams_gets_the_sender_banned(cluster: NodeCluster, target: Target) -> None:
    require_banned(cluster, target, silent_streams, "inbound_streams")


@pytest.mark.parametrize("kind", [kind for kind, limit in REQUEST_LIMITS.items() if not limit.is_blamed] if ALL else [RpcCall])
def test_flood_of_relayed_requests_is_rate_limited_while_chains_continue(cluster: NodeCluster, target: Target, kind: type) -> None:
    heights = [chain.finalized.number for chain in cluster.chains(0)]
    limit = f"{REQUEST_LIMITS[kind].name}_rate"
    before = hits(cluster, limit)
    run(requests(payload_of(kind, target), 600), target, lambda: hits(cluster, limit) >= before + REFUSED_MIN)
    assert hits(cluster, limit) >= before + REFUSED_MIN
    for node in (0, 1):
        cluster.wait_growth(node, BLOCKS_DURING_A_FLOOD, heights)


def test_flood_of_malformed_requests_gets_the_sender_banned(cluster: NodeCluster, target: Target) -> None:
    require_banned(cluster, target, requests(b"\xff" * 8, 5000))
    assert total(cluster, "shardnet_peer_penalties_total", reason="unknown_kind") > 0


def test_flood_of_maximum_size_messages_gets_the_sender_banned(cluster: NodeCluster, target: Target) -> None:
    require_banned(cluster, target, gossip(TopicKind.TRANSACTIONS, LARGEST, 500, distinct=60))


GARBAGE: dict[str, Callable[[Target], bytes]] = {
    "4 MiB": lambda target: frame_of(b"x" * 4 * 1024 * 1024)[:100_000],
    "no length": lambda target: b"\xff" * 64,
    "no protobuf": lambda target: frame_of(b"\xde\xad\xbe\xef" * 16),
    "no key": lambda target: forged(topicIDs=[target.topic(TopicKind.CONSENSUS)], from_id=b"\xff" * 40, signature=b"s" * 70),
}


@pytest.mark.parametrize("name", GARBAGE if ALL else ["4 MiB"])
def test_garbage_on_gossip_streams_gets_the_sender_banned(cluster: NodeCluster, target: Target, name: str) -> None:
    require_banned(cluster, target, raw(GARBAGE[name](target)))


def test_peer_relaying_forged_votes_from_many_new_identities_is_banned(cluster: NodeCluster, target: Target) -> None:
    view = int(total(cluster, "shardnet_view", chain="0")) + 20

    async def flood(attacker: Attacker, target: Target) -> int:
        messages = []
        for number in range(600):
            keys = create_new_key_pair()
            votes = tuple(
                Vote(Instance(0, 0), view, VoteKind.NOTARIZE, number.to_bytes(32, "big"), 0, b"\xc0" + number.to_bytes(95, "big"))
                for number in range(number * 8, number * 8 + 8)
            )
            message = rpc_pb2.Message(
                data=ConsensusBatch(votes=votes).encode(),
                topicIDs=[target.topic(TopicKind.CONSENSUS)],
                from_id=ID.from_pubkey(keys.public_key).to_bytes(),
                seqno=b"\0" * 8,
            )
            message.signature = keys.private_key.sign(b"libp2p-pubsub:" + message.SerializeToString())
            messages.append(message)
        return await write_messages(attacker, target, messages, 6_000)

    require_banned(cluster, target, flood, "new_authors")


def test_flooded_node_keeps_memory_bounded_and_disconnects_a_peer_that_never_reads(
    cluster: NodeCluster, deaf_peer: threading.Thread, memory_before: int
) -> None:
    wait_for("end of the deaf peer", lambda: total(cluster, "shardnet_peers_silent_total") >= 1)
    wait_for("honest peers alone", lambda: total(cluster, "shardnet_peers") == cluster.options.nodes - 1)
    for node in range(1, cluster.options.nodes):
        # The flooded node was not penalized for the messages that it relayed.
        assert total(cluster, "shardnet_peer_penalties_total", node, reason="over_rate") == 0
        assert total(cluster, "shardnet_peers", node) == cluster.options.nodes - 1
    growth = resident_bytes(cluster) - memory_before
    print(f"memory grew by {growth / 2**20:.1f} MiB")
    assert growth < MEMORY_GROWTH_MAX_BYTES
