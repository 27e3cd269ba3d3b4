"""The scenario `data` pays exactly the people whose signed consent is on chain, and its report follows from its parameters."""

import re

import pytest
from eth_abi import encode
from eth_keys.datatypes import Signature

from primitives.hashing import keccak256
from shardnet.apps.scenarios.contracts import payments
from shardnet.apps.scenarios.packs import data
from shardnet.apps.scenarios.parameters import InvalidParameter
from shardnet.apps.scenarios.report import COIN
from tests.shardnet.apps.scenarios.runs import run_scenario


def consents_on_chain(run):
    """Follow the report's instructions, without the scenario's code. Return the pool's address and the signers by month."""
    chain = run.network.chains[0]
    domain_type = keccak256(b"EIP712Domain(string name,string version,uint256 chainId)")
    chain_id = int(run.network.eth_chainId(chain), 16)
    domain = keccak256(domain_type + keccak256(b"Data pool") + keccak256(b"1") + encode(["uint256"], [chain_id]))
    signers = {}
    for transaction_hash in re.findall(r"transaction (0x[0-9a-f]{64}) on shard 0", run.text):
        transaction = run.network.eth_getTransactionByHash(chain, transaction_hash)
        pool, published = transaction["from"], bytes.fromhex(transaction["input"][2:])
        consent = keccak256(keccak256(b"Consent(address pool,uint256 month)") + encode(["address"], [pool]) + published[:32])
        digest = keccak256(b"\x19\x01" + domain + consent)
        signatures = [Signature(published[at : at + 64] + bytes([published[at + 64] - 27])) for at in range(32, len(published), 65)]
        signers[int.from_bytes(published[:32])] = {each.recover_public_key_from_msg_hash(digest).to_address() for each in signatures}
    return pool, signers


def paid_in(run, month):
    """Return the addresses that a month's split has paid, according to the logs."""
    split = next(contract for contract in run.outcome.contracts if contract.purpose == f"income of month {month}")
    return {payment.payee for payment in payments(log for _, log in run.network.chains[0].logs) if payment.payer == split.address}


def test_signers_recovered_from_the_chain_are_the_people_who_were_paid():
    run = run_scenario("data", "people=4", "leavers=2", "person_share=3")
    pool, signers = consents_on_chain(run)
    people = [actor.address for actor in run.outcome.contracts[0].stage.actors[3:]]
    assert signers == {1: set(people), 2: set(people[2:])}
    assert all(paid_in(run, month) == signers[month] | {pool} for month in (1, 2))
    # The contributors share three quarters of 4 coins a month.
    assert [run.row(month)["for each person"] for month in "12"] == [3 * COIN // 4, 3 * COIN // 2]
    assert run.account("others who leave").earned == run.account("Noor, who leaves").earned == 3 * COIN // 4
    assert "It keeps 25 %" in run.text


@pytest.mark.parametrize("mistake", ["signer", "pool", "month", "chain"])
def test_pool_neither_publishes_nor_pays_for_a_consent_that_does_not_verify(mistake, monkeypatch):
    sign_consent = data.sign_consent

    def sign_wrongly(person, pool, month):
        if person.name != "Noor, who leaves":
            return sign_consent(person, pool, month)
        chain = pool.stage.chain(0)
        with monkeypatch.context() as patch:
            patch.setattr(chain, "chain_id", chain.chain_id + (mistake == "chain"))
            return sign_consent(
                pool if mistake == "signer" else person, person if mistake == "pool" else pool, month + 2 * (mistake == "month")
            )

    monkeypatch.setattr(data, "sign_consent", sign_wrongly)
    run = run_scenario("data")
    assert len(consents_on_chain(run)[1][1]) == 11
    assert run.account("Noor, who leaves").earned == 0


@pytest.mark.release
def test_nothing_is_sold_once_everybody_has_left():
    run = run_scenario("data", "people=2", "leavers=5")
    assert run.outcome.story.tables[0].rows[1] == ("2", "0", None, "0", 0, None)
    assert run.account("city").spent == 2 * COIN
    assert list(consents_on_chain(run)[1]) == [1]
    assert "nobody signs a consent" in run.text


@pytest.mark.release
def test_nobody_is_said_to_leave_if_everybody_stays():
    run = run_scenario("data", "leavers=0")
    assert run.row("2")["people"] == "12"
    assert "leave" not in run.text


def test_queries_that_a_buyer_cannot_afford_are_rejected():
    with pytest.raises(InvalidParameter, match=r"cost 100 coins.*lower price or answers"):
        run_scenario("data", "price=1", "answers=50")
