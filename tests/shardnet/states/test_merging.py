"""Keys forget the history of adapters until something reads it."""

import json
import re
from functools import partial

import pytest

from primitives.errors import UserError
from shardnet.client.abis.adapters import kit_contracts
from shardnet.dev.exploring.merging.adapters import LAYOUTS
from shardnet.dev.exploring.merging.calls import HARMLESS
from shardnet.dev.exploring.merging.forgetting import Forgetting
from shardnet.dev.exploring.merging.jobs import JobChange, JobLabel, JobNumbers
from shardnet.testing import Step, start_network
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.states.couriers import DEV_OPTIONS, Couriers, Operation
from tests.shardnet.states.support import STATES
from tools.adapters import layouts

long = pytest.mark.long
release = pytest.mark.release


@pytest.fixture(scope="module")
def network(probes_folder):
    with start_network(shards=2, args=DEV_OPTIONS, folder=probes_folder) as started:
        yield started


@pytest.fixture
def couriers(network, request):
    start = network.snapshot()
    yield Couriers(network, "hyperlane", getattr(request, "param", False))
    network.revert(start)


def two_senders(couriers, operation=Operation.ADD):
    """Return users whose orders all have the same result, unless they use another operation."""
    return {name: [couriers.sends(user, [0, 1], operation, 1 + user)] for user, name in enumerate(("alice", "bob"))}


def assert_restarts(couriers, users, describe, reason, **options):
    """Assert that merging loses no outcome, and that the error at a limit gives `reason`. Return the number of outcomes."""
    outcomes, _, merged = couriers.compare(users, describe, **options)
    error = couriers.error_at_limit(users, describe, merged.states - 1, **options)
    assert reason in error.partition("States with adapters could not merge fully, because ")[2]
    return outcomes


@long
def test_orders_that_differ_only_in_history_merge(couriers):
    def describe():
        return couriers.describe(), len(couriers.network.jobs())

    _, exact_states, merged = couriers.compare(two_senders(couriers), describe)
    # Each message is unsent, pending or done.
    assert (merged.states, merged.outcomes) == (9, 1)
    assert exact_states > 9


@pytest.mark.parametrize(
    ("couriers", "kind", "reason"),
    [
        pytest.param(False, "delivered", "calls delivered", marks=release),
        pytest.param(False, "a user's balance", "reads the balance of", marks=long),
        pytest.param(False, "a job", "calls getJob", marks=release),
        pytest.param(False, "a sent message", "calls carrierOf", marks=release),
        pytest.param(False, "the latest id", "calls latestDispatchedId", marks=release),
        pytest.param(True, "the tree", "calls root", marks=release),
    ],
    indirect=["couriers"],
)
@pytest.mark.parametrize("reader", ["contract", pytest.param("check", marks=release)])
def test_a_read_of_forgotten_data_starts_the_search_again(couriers, kind, reason, reader):
    users = two_senders(couriers)
    read = couriers.reads(users["alice"][0])[kind]
    if reader == "contract":
        assert assert_restarts(couriers, users, couriers.describe, reason, recover=[couriers.read_by_contract(*read)]) > 1
    else:
        assert assert_restarts(couriers, users, couriers.read_by_check(*read), reason) > 1


@release
@pytest.mark.parametrize("kind", ["logs", "block", "storage"])
def test_so_does_a_request_that_shows_it(couriers, kind):
    slot = hex(json.loads(LAYOUTS.read_text())["HyperlaneMailbox"]["latestDispatchedId"]["slot"])
    reads = {
        "logs": couriers.log_hashes,
        "block": lambda: couriers.network.shards[1].rpc("eth_getBlockByNumber", "latest", False)["transactions"][0],
        "storage": partial(couriers.network.shards[0].rpc, "eth_getStorageAt", couriers.adapter.address, slot, "latest"),
    }
    assert assert_restarts(couriers, two_senders(couriers), reads[kind], kind) > 1


@release
def test_so_does_a_call_that_has_the_adapter_as_its_sender(couriers):
    users = two_senders(couriers)
    shard, adapter, data = couriers.reads(users["alice"][0])["delivered"]
    call = {"from": adapter, "to": adapter, "data": "0x" + data.hex()}
    calls = partial(couriers.network.shards[shard].rpc, "eth_call", call, "latest")
    assert assert_restarts(couriers, users, calls, "calls delivered") == 2


@release
def test_so_does_a_list_of_jobs_that_is_not_empty(couriers):
    users = two_senders(couriers)
    users["carol"] = [couriers.read_by_contract(*couriers.reads(users["alice"][0])["the pending jobs"])]
    assert_restarts(couriers, users, couriers.describe, "lists the jobs")


@release
@pytest.mark.parametrize("couriers", [True], indirect=True)
def test_so_does_a_security_module(couriers):
    couriers.on[1].write.becomeModule()
    assert assert_restarts(couriers, two_senders(couriers), couriers.describe, "security module") == 2


@release
def test_the_recovery_retries_the_oldest_job_first(couriers):
    # Both jobs fail until the recovery has made the value odd. The first retry then makes the second one fail again.
    users = {name: [couriers.sends(user, [0, 1], Operation.ADD_IF_EVEN, 1 + 2 * user)] for user, name in enumerate(("alice", "bob"))}
    recover = [Step("adds", partial(couriers.on[1].write.run, Operation.ADD, 1, couriers.address, 0, b""))]
    assert assert_restarts(couriers, users, couriers.describe, "the recovery", recover=recover) == 2


@release
def test_a_payment_that_only_some_orders_can_afford(couriers):
    users = two_senders(couriers)
    alice = couriers.network.accounts[1]
    here = couriers.network.shards[0]
    balances = set()
    couriers.network.explore(users, lambda: balances.add(here.balance(alice)), **STATES, merge_adapter_states=False, delay_arrivals=False)
    call = {"from": alice, "to": couriers.address, "value": hex(max(balances))}

    def can_pay():
        try:
            return here.rpc("eth_call", call, "latest") == "0x"
        except UserError:
            return False

    assert assert_restarts(couriers, users, can_pay, "fees may use up the coins") == 2


@release
def test_the_error_at_a_limit_says_if_an_adapter_cannot_merge(couriers):
    error_at_limit = partial(couriers.error_at_limit, two_senders(couriers), couriers.describe, 2)
    assert "merge" not in error_at_limit()
    for shard in couriers.network.shards:
        shard.rpc("anvil_setCode", couriers.adapter.address, shard.rpc("eth_getCode", couriers.adapter.address, "latest") + "00")
    assert re.search(r"nothing is proven.*\n.*could not merge fully, because the adapter at .* the kit has compiled", error_at_limit())


def test_a_balance_is_remembered_once_the_forgotten_fees_could_exceed_what_it_can_spare():
    forgetting = Forgetting()
    holder = (0, b"\1" * 20)
    forgetting.note_spare(holder, 30)
    assert forgetting.may_forget(holder, wei=10, blocks=3)
    assert forgetting.revision == 0
    forgetting.may_forget(holder, wei=1, blocks=4)
    assert forgetting.revision == 1
    assert not forgetting.may_forget(holder, wei=1, blocks=1)


def test_a_job_keeps_the_number_that_it_got_on_arrival():
    first, second, failed = (JobLabel(b"", digest, failures) for digest, failures in ((b"a", 0), (b"b", 0), (b"b", 1)))
    # The later changes come from a state in which the two jobs had arrived the other way round.
    changes = [(1, None, first), (2, None, second), (1, second, failed), (2, first, None), (1, failed, None)]
    numbers = JobNumbers()
    assert [numbers.apply(JobChange(0, *change)) for change in changes] == [1, 2, 2, 1, 2]


def test_every_harmless_function_exists():
    assert HARMLESS <= {entry["name"] for contract in kit_contracts() for entry in contract.abi if entry["type"] == "function"}


@release
def test_the_layouts_are_those_of_the_compiler():
    require_installed("solc", PACKAGES / "solc")
    assert LAYOUTS.read_text() == layouts.generate(), "run `python -m tools.adapters.layouts`"
