"""With `delay_arrivals`, arrivals become moves only if their time could matter, and no outcome is lost either way."""

from functools import partial

import pytest
from eth_abi import encode

from primitives.dev_accounts import JOB_RUNNER
from shardnet.client.adapters.carriers import escrow_of
from shardnet.testing import OrderFailed, Step, start_network
from tests.shardnet.adapters.support import lz_options, padded
from tests.shardnet.states.couriers import COINS, DEV_OPTIONS, Couriers, Operation, encode_call, run_data
from tests.shardnet.states.support import STATES, call_data

pytestmark = [pytest.mark.long, pytest.mark.e2e]
KINDS = [(standard, is_strict) for standard in ("hyperlane", "layerzero", "erc7786") for is_strict in (False, True)]
DRAWN_COUNT = 8
RECEIVER = "0x" + "42" * 20
RETURNS_SLOT_0 = "0x5f545f5260205ff3"
RETURNS_BLOCK_NUMBER = "0x435f5260205ff3"
ALLOWS_NONCE_1 = "0x6044356001145f5260205ff3"
"""As `allowInitializePath`, this code returns whether the message is the first of its path."""


@pytest.fixture(scope="module")
def started(probes_folder):
    with start_network(shards=2, args=DEV_OPTIONS, folder=probes_folder) as network:
        yield network


@pytest.fixture
def network(started):
    snapshot = started.snapshot()
    yield started
    started.revert(snapshot)


def search(network, users, describe, *, is_always=False, **options):
    """Return all results of `describe` as a check, and the exploration."""
    seen = set()

    def check():
        seen.add(describe())
        return True

    options = STATES | {"merge_adapter_states": True, "delay_arrivals": True, "orders_max": 1} | options
    exploration = network.explore(users, check, always=check if is_always else None, **options)
    assert exploration.is_complete
    return seen, exploration


def search_with_moves(network, users, describe, **options):
    """Search with a move for each arrival, which a read of the block number enforces."""

    def describe_after_read():
        network.shards[1].rpc("eth_blockNumber")
        return describe()

    return search(network, users, describe_after_read, **options)


def assert_time_matters(network, users, describe, **options):
    """Assert that the search finds all outcomes, although immediate arrivals lack some. The serial order is among the immediate ones."""
    found, _ = search(network, users, describe, **options)
    assert found > search(network, users, describe, delay_arrivals=False, **options)[0]
    assert found == search_with_moves(network, users, describe, **options)[0]


@pytest.mark.parametrize(
    ("standard", "is_strict", "merges"),
    [
        pytest.param(*kind, merges, marks=() if kind == ("hyperlane", True) and merges else pytest.mark.release)
        for kind in KINDS
        for merges in (True, False)
    ],
)
def test_arrivals_that_only_queue_jobs_add_no_states(network, standard, is_strict, merges):
    couriers = Couriers(network, standard, is_strict)
    users = {"alice": [couriers.sends(0, [0, 1], Operation.MIX, 1)], "bob": [couriers.sends(1, [0, 1], Operation.MIX, 2)]}
    # So the first block of shard 1 is an arrival in some orderings, and a step in others.
    users["carol"] = [couriers.runs(2, 1, run_data(Operation.ADD, 0))]
    scenario = (network, users, partial(couriers.describe, lambda: len(network.jobs())))
    found, exploration = search(*scenario, merge_adapter_states=merges)
    wanted, with_moves = search_with_moves(*scenario, merge_adapter_states=merges)
    assert found == wanted
    assert len(found) == 2
    assert exploration.states == search(*scenario, merge_adapter_states=merges, delay_arrivals=False)[1].states < with_moves.states
    assert "arrives as soon as" not in exploration.summary


def test_a_failure_without_moves_for_arrivals_can_be_replayed(network):
    couriers = Couriers(network, "hyperlane", True)
    users = {"alice": [couriers.sends(0, [0, 1], Operation.SET, value) for value in (1, 2)]}
    explore = partial(network.explore, users, lambda: couriers.on[1].read.value() == 2, delay_arrivals=True)
    with pytest.raises(OrderFailed) as found:
        explore(merge_adapter_states=True, orders_max=1, shrink=False, **STATES)
    with pytest.raises(OrderFailed) as replayed:
        explore(replay=found.value.replay)
    assert replayed.value.lines == found.value.lines


def _escrow_balance(couriers, step):
    network = couriers.network
    snapshot = network.snapshot()
    network.hold_jobs()
    step.run()
    escrow = escrow_of(couriers.adapter.address, network.jobs()[-1].id)
    network.revert(snapshot)
    return partial(network.shards[1].balance, escrow)


def _block_number_of_contract(couriers, step):
    far = couriers.network.shards[1]
    far.rpc("anvil_setCode", RECEIVER, RETURNS_BLOCK_NUMBER)
    return partial(far.call, RECEIVER, b"")


def _adapter_call(function, *words):
    return lambda couriers, step: couriers.read_by_check(1, couriers.adapter.address, call_data(function, *words))


def _inbound_nonce(couriers, step):
    return partial(couriers.adapter.on[1].read.inboundNonce, couriers.address, couriers.adapter.ids[0], padded(couriers.address))


def _request(method, arguments):
    return lambda couriers, step: lambda: str(couriers.network.shards[1].rpc(method, *arguments(couriers.adapter.address)))


def _adapter_logs(couriers, step):
    return lambda: len(couriers.network.shards[1].rpc("eth_getLogs", {"fromBlock": "0x0", "address": couriers.adapter.address}))


OBSERVERS = {
    "jobs": ("hyperlane", _adapter_call("pendingJobs(uint256)", 0)),
    "missing parts": ("hyperlane", _adapter_call("missingParts(uint32,uint64,uint64)", 0, 0, 2)),
    "inbound nonce": ("layerzero", _inbound_nonce),
    "logs": ("hyperlane", _adapter_logs),
    "block number": ("hyperlane", _request("eth_blockNumber", lambda adapter: ())),
    "block number in a contract": ("hyperlane", _block_number_of_contract),
    "nonce of the adapter": ("hyperlane", _request("eth_getTransactionCount", lambda adapter: (adapter, "latest"))),
    "coins in the adapter": ("erc7786", _request("eth_getBalance", lambda adapter: (adapter, "latest"))),
    "coins in the escrow": ("erc7786", _escrow_balance),
}
"""A standard, and a function that returns a read of shard 1, given the couriers and the step that sends."""


@pytest.mark.release
@pytest.mark.parametrize("is_strict", [False, True])
@pytest.mark.parametrize("observer", OBSERVERS)
def test_a_check_that_could_see_an_arrival_also_sees_the_message_in_flight(network, observer, is_strict):
    standard, prepare = OBSERVERS[observer]
    couriers = Couriers(network, standard, is_strict)
    step = couriers.sends(0, [0, 1], Operation.ADD, 1)
    assert_time_matters(network, {"alice": [step]}, partial(couriers.describe, prepare(couriers, step)), is_always=True)


class Path:
    """A new path of the strict LayerZero endpoint, from an account on shard 0 to `RECEIVER` on shard 1."""

    def __init__(self, network, code=RETURNS_SLOT_0):
        self.endpoint = network.adapter("layerzero", strict=True)
        self.far = network.shards[1]
        self.far.rpc("anvil_setCode", RECEIVER, code)
        self.allow(1)
        sender = network.accounts[0]
        here, there = self.endpoint.on
        message = (self.endpoint.ids[1], padded(RECEIVER), b"1", lz_options(100_000), False)
        self.sends = Step("sends", partial(here.write.send, message, sender, value=COINS))
        self.highest_done = partial(there.read.lazyInboundNonce, RECEIVER, self.endpoint.ids[0], padded(sender))

    def allow(self, word):
        self.far.rpc("anvil_setStorageAt", RECEIVER, "0x0", "0x" + word.to_bytes(32).hex())


@pytest.mark.release
def test_an_unchanged_getter_adds_no_states_even_if_jobs_are_forced_to_fail(network):
    path = Path(network)
    scenario = (network, {"alice": [path.sends] * 2}, path.highest_done)
    assert search(*scenario, failures_max=1)[1].states == search(*scenario, failures_max=1, delay_arrivals=False)[1].states


@pytest.mark.parametrize("merges", [True, pytest.param(False, marks=pytest.mark.release)])
def test_a_path_can_close_while_its_message_is_in_flight(network, merges):
    path = Path(network)
    users = {"alice": [path.sends, Step("closes the path", partial(path.allow, 0))]}
    assert search(network, users, path.highest_done, merge_adapter_states=merges)[0] == {0, 1}
    assert search(network, users, path.highest_done, merge_adapter_states=merges, delay_arrivals=False)[0] == {1}


@pytest.mark.release
def test_a_job_can_open_the_path_for_a_message_in_flight(network):
    path = Path(network, ALLOWS_NONCE_1)
    attempts = partial(path.far.rpc, "eth_getTransactionCount", "0x" + JOB_RUNNER.hex(), "latest")
    sends = Step("sends three messages", lambda: [path.sends.run() for _ in range(3)])
    assert_time_matters(network, {"alice": [sends]}, lambda: (path.highest_done(), attempts()), is_always=True)


def configures(couriers, function, types, *values):
    """Return a step in which the courier on shard 1 calls its endpoint."""
    data = encode_call(function, ["address", *types], couriers.address, *values)
    return couriers.runs(0, 1, run_data(Operation.ADD, 0, couriers.adapter.address, 0, data), "configures")


@pytest.mark.release
def test_raised_confirmations_can_strand_a_message_in_flight(network):
    couriers = Couriers(network, "layerzero", True)
    config = encode(["(uint64,uint8,uint8,uint8,address[],address[])"], [(500, 0, 0, 0, [], [])])
    library = couriers.adapter.contracts["receive_library"].address
    raises = configures(couriers, "setConfig", ["address", "(uint32,uint32,bytes)[]"], library, [(couriers.adapter.ids[0], 2, config)])
    assert_time_matters(network, {"alice": [couriers.sends(0, [0, 1], Operation.ADD, 1), raises]}, couriers.describe)


@pytest.mark.release
def test_a_grace_period_can_end_while_a_message_is_in_flight(network):
    couriers = Couriers(network, "layerzero", True)
    endpoint = couriers.adapter
    for library, grace_blocks in ((endpoint.contracts["receive_library"].address, 0), (endpoint.on[1].read.blockedLibrary(), 10)):
        configures(couriers, "setReceiveLibrary", ["uint32", "address", "uint256"], endpoint.ids[0], library, grace_blocks).run()
    waits = Step("waits", partial(network.shards[1].rpc, "anvil_mine", 20))
    assert_time_matters(network, {"alice": [couriers.sends(0, [0, 1], Operation.ADD, 1), waits]}, couriers.describe)


@pytest.mark.release
@pytest.mark.parametrize(("standard", "is_strict"), KINDS)
def test_drawn_scenarios_have_the_outcomes_of_a_search_with_a_move_for_each_arrival(probes_folder, standard, is_strict):
    with start_network(shards=3 if is_strict else 2, args=DEV_OPTIONS, folder=probes_folder) as network:
        couriers = Couriers(network, standard, is_strict)
        saved = []
        for seed in range(DRAWN_COUNT):
            users, options, describe = couriers.draw(f"arrivals {standard} {is_strict} {seed}", has_reader=seed % 4 == 3)
            options |= {"is_always": seed % 2 == 0, "delay_arrivals": True}
            found, exploration = search(network, users, describe, **options)
            wanted, with_moves = search_with_moves(network, users, describe, **options)
            assert found == wanted, f"seed {seed}"
            saved.append(with_moves.states - exploration.states)
    assert any(count > 0 for count in saved), "some searches have needed no moves for arrivals"
