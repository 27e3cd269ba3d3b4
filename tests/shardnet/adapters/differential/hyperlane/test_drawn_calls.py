"""An application sees the same on the strict mailbox as on the published contracts, apart from the listed differences."""

from functools import partial

import pytest

from shardnet.client.abis.adapters import kit_contract
from shardnet.testing import start_network
from tests.shardnet.adapters.applications import built_project
from tests.shardnet.adapters.differential.hyperlane.applications import MAILBOX
from tests.shardnet.adapters.differential.hyperlane.calls import WEIGHTS, MailboxCalls
from tests.shardnet.adapters.differential.hyperlane.differences import DIFFERENCES
from tests.shardnet.adapters.differential.hyperlane.worlds import PublishedWorld
from tests.shardnet.adapters.differential.runner import WorldsDiffer, compare
from tests.shardnet.adapters.differential.world import calldata

pytestmark = pytest.mark.long

FALLIBLE = [kind for kind in WEIGHTS if kind != "other"]
REASONS = (
    "Mailbox: bad version",
    "Mailbox: unexpected destination",
    "Mailbox: already delivered",
    "Mailbox: ISM verification failed",
    "TypeCasts: bytes32ToAddress overflow",
    "AbstractPostDispatchHook: invalid metadata variant",
    "IGP: insufficient interchain gas payment",
    "Configured IGP doesn't support domain 0",
    "no refund address",
    "Address: unable to send value, recipient may have reverted",
    "MerkleTreeHook: no value expected",
    "message not dispatching",
    "No ISM found for origin: 8453",
    "Pausable: paused",
    "RateLimitExceeded",
    "!threshold",
)


@pytest.fixture(scope="module")
def shared_published_world():
    with start_network(shards=2, args=["--quiet"], folder=built_project()) as network:
        yield PublishedWorld(network)


@pytest.fixture
def published_world(shared_published_world):
    with shared_published_world.undone():
        yield shared_published_world


def test_a_few_calls_agree(published_world, strict_world):
    tally = compare(MailboxCalls(published_world).draw, published_world, strict_world, calls=120)
    tally.require(3, succeeded=["dispatch", "process", "relay"], rejected=["dispatch", "process", "relay"])


@pytest.mark.release
def test_2000_calls_agree(published_world, strict_world):
    tally = compare(MailboxCalls(published_world).draw, published_world, strict_world, calls=2000)
    print(tally)
    tally.require(10, succeeded=WEIGHTS, rejected=FALLIBLE, listed=DIFFERENCES)
    assert [each for each in REASONS if not tally.reasons[calldata("Error(string)", each)]] == []


@pytest.mark.parametrize("kind", ["quote", "dispatch"])
def test_the_mailbox_that_is_not_strict_differs(published_world, strict_world, kind):
    for shard in strict_world.network.shards:
        shard.rpc("anvil_setCode", MAILBOX, "0x" + kit_contract("HyperlaneMailbox").runtime_code.hex())
    draw = partial(getattr(MailboxCalls(published_world), kind), shard=0)
    with pytest.raises(WorldsDiffer, match=rf"(?s)in {kind}\n.*published: .*adapter: .*DIFFERENTIAL_SEED="):
        compare(draw, published_world, strict_world, calls=20)


def test_the_guide_lists_each_difference():
    assert [each.phrase for each in DIFFERENCES if not each.is_documented()] == []
