"""Every scenario balances on any number of shards, and handles interruptions and unreliable nodes."""

import json

import pytest
from eth_account import Account

from primitives.dev_accounts import FAUCET_ACCOUNT
from primitives.hashing import keccak256
from shardnet.apps.scenarios.chain import NotPlayed, WrongNetwork
from shardnet.apps.scenarios.packs import OF_CONTRACTS, OF_NETWORK
from shardnet.apps.scenarios.playing import PlayOptions, perform
from shardnet.client.rpc import CallRefused, Unreachable
from tests.shard.engine.support import key
from tests.shardnet.apps.scenarios.network import PAYER, Network

INTEREST_MAX = {"lending": 10**16}
TWO_IN_THE_GATE = [name if name in ("holders", "lending") else pytest.param(name, marks=pytest.mark.release) for name in OF_CONTRACTS]


def play(name, network, tell=lambda sentence: None, **options):
    return perform(lambda: network, PlayOptions(name, PAYER, **options), tell)


def figures(outcome):
    """Return the amounts earned, spent and moved, by currency and account."""
    accounts = [(money, who, account) for money, accounts in outcome.accounts.items() for who, account in accounts.items()]
    return {(money, who): (account.earned, account.spent, account.moved) for money, who, account in accounts}


def is_near(name, a, b):
    """Compare two amounts with a tolerance for interest, which depends on the run's duration."""
    return abs(a - b) <= INTEREST_MAX.get(name, 0)


@pytest.mark.long
@pytest.mark.parametrize("name", TWO_IN_THE_GATE)
def test_earnings_are_the_same_on_any_number_of_shards(name):
    earned = []
    for shards in (1, 2, 4):
        network = Network(shards)
        outcome = play(name, network)
        for chain in network.chains:
            chain.shard.audit()
        assert outcome.adds_up, outcome.lines()
        assert outcome.lines()[-1] == "adds up: yes"
        earned.append(figures(outcome))
    for others in earned[1:]:
        assert earned[0].keys() == others.keys()
        assert all(is_near(name, a, b) for who in others for a, b in zip(earned[0][who], others[who], strict=True))
    assert any(account[0] for account in earned[0].values())


def test_repeated_and_concurrent_scenario_runs_give_consistent_earnings():
    network = Network(2)
    one = play("art", network)
    again = play("art", network)
    many = play("art", network, load=2)
    assert one.accounts["coins"]["collector"].earned == again.accounts["coins"]["collector"].earned
    assert (many.plays, many.adds_up) == (4, True)
    assert many.accounts["coins"]["collector"].earned == 4 * one.accounts["coins"]["collector"].earned


def test_scenario_succeeds_for_a_second_payer_on_the_same_network():
    network = Network(2)
    assert play("art", network).adds_up
    assert perform(lambda: network, PlayOptions("art", "0x" + key(1).secret.hex()), lambda sentence: None).adds_up


@pytest.mark.parametrize(("payer_key", "is_public"), [(FAUCET_ACCOUNT.key, True), (PAYER, False)])
def test_actors_keys_follow_from_public_data_only_if_the_payers_key_is_public(payer_key, is_public, monkeypatch):
    def fund(stages, payer, coins):
        salt = keccak256(keccak256(f"shardnet.scenario art 1 {payer.address} 0".encode()) + b"0")
        actor = stages[0].actors[0]
        guessed = Account.from_key(keccak256(salt + f"actor 0 {actor.name}".encode()))
        raise NotPlayed(f"guessed: {guessed.address.lower() == actor.address.lower()}")

    monkeypatch.setattr("shardnet.apps.scenarios.playing.fund", fund)
    with pytest.raises(NotPlayed, match=f"guessed: {is_public}"):
        perform(lambda: Network(1), PlayOptions("art", payer_key, seed=1), lambda sentence: None)


def test_scenario_result_is_json_with_exact_amounts():
    answer = json.loads(json.dumps(play("art", Network(2)).as_json()))
    rows = {row[0]: row for row in answer["accounts"]["coins"]["rows"]}
    assert (answer["ok"], rows["artist Ida"][1]) == (True, str(8225 * 10**15))


@pytest.mark.long
@pytest.mark.parametrize("name", TWO_IN_THE_GATE)
def test_interrupted_scenario_can_be_run_again(name):
    network, told = Network(2), []

    def stop(sentence):
        told.append(sentence)
        if len(told) == 4:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        play(name, network, stop)
    assert play(name, network).adds_up


def test_scenario_fails_on_a_halted_shard_and_succeeds_on_retry():
    network = Network(2)

    def halt(sentence):
        if "other shard" in sentence:
            network.halted.add(1)

    with pytest.raises(NotPlayed, match=r"shard 1 takes no transactions for 0\.3 s: see shardnet status; the transactions that were sent"):
        play("art", network, halt, seconds_max=0.3)
    network.halted.clear()
    assert play("art", network).adds_up


def test_scenario_explains_missing_contracts_and_an_unfunded_payer():
    network = Network(1)
    network.eth_getCode = lambda chain, address, tag: "0x"
    with pytest.raises(NotPlayed, match="start a new one with shardnet start"):
        play("art", network)
    poor = PlayOptions("art", "0x" + "11" * 32, seconds_max=0.3)
    with pytest.raises(NotPlayed, match="coins on shard 0: name a richer account with --from"):
        perform(lambda: Network(1), poor, lambda sentence: None)


@pytest.mark.parametrize("name", OF_NETWORK)
def test_scenarios_that_measure_the_network_reject_an_unsuitable_gas_limit_and_the_load_option(name):
    with pytest.raises(WrongNetwork, match=r"start another network with shardnet start --data-dir .* --gas-limit 2000000$"):
        play(name, Network(2))
    with pytest.raises(NotPlayed, match="leave out --load"):
        play(name, Network(2), load=1)


def test_scenario_resends_in_smaller_batches_when_the_node_is_busy():
    network = Network(2)
    answer = network.batch

    def hurried(calls, path=None):
        """Process only the first three calls of each batch."""
        found = answer(calls[:3], path)
        if len(calls) > 3:
            raise CallRefused(calls[3][0], -32002, "batch too slow")
        return found

    def once(chain, raw):
        if raw in taken:
            raise CallRefused("eth_sendRawTransaction", -32000, "already known")
        taken.add(raw)
        return send(chain, raw)

    taken, send = set(), network.eth_sendRawTransaction
    network.batch, network.eth_sendRawTransaction = hurried, once
    assert play("art", network).adds_up


def test_scenario_retries_a_request_whose_response_was_lost():
    network = Network(2)
    answer, lost = network.batch, set()

    def flaky(calls, path=None):
        """Execute the first request of each method, but lose its response."""
        found = answer(calls, path)
        if path and calls[0][0] not in lost:
            lost.add(calls[0][0])
            raise Unreachable("timed out")
        return found

    def once(chain, raw):
        if raw in taken:
            raise CallRefused("eth_sendRawTransaction", -32000, "already known")
        taken.add(raw)
        return send(chain, raw)

    taken, send = set(), network.eth_sendRawTransaction
    network.batch, network.eth_sendRawTransaction = flaky, once
    assert play("art", network).adds_up
    assert "eth_sendRawTransaction" in lost
