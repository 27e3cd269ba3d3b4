"""The `beacon_` methods for stakes, epoch accounts and proposals."""

from dataclasses import replace
from types import SimpleNamespace

import msgspec
import pytest
import trio

from consensus.economy.flows import FLOWS, PARTS, Term
from consensus.economy.messages import Outcome
from consensus.economy.records import Proposal
from node.backend.turns import CHARGE
from node.monitoring.collectors import economy_families
from node.rpc.declarations import DECLARED
from node.rpc.methods.schemas import result_schemas
from node.rpc.transport.app import RpcRouter
from primitives.blocks import Evidence
from primitives.instructions import Instruction, InstructionKind
from primitives.operations import encode_operation
from primitives.rules import DRAFT, NEWEST
from primitives.votes import Instance, Vote, VoteKind
from tests.consensus.beacon.network import STAKE, Network
from tests.node.rpc.fake import Client

EPOCHS = 100


@pytest.fixture
def client():
    network = Network(rules_version=NEWEST, rules_draft=DRAFT, epoch_length=4)
    network.shards[0].burn(0, fees=10**5)
    network.extend(network.crosslink(0))
    for _ in range(5):
        network.extend()
    made = Client()
    made.node.beacon.state = network.state
    return made


async def test_opening_balances_of_an_epoch_equal_the_closing_balances_of_the_previous_epoch(client):
    now = await client.result("beacon_getEconomy")
    assert now["epoch"] == "0x1"
    assert [flow["name"] for flow in now["flows"]] == [flow.name for flow in FLOWS]
    assert len(now["opening"]) == len(now["closing"]) == len(Term)
    [last] = await client.result("beacon_getEconomyHistory")
    assert last["epoch"] == "0x0"
    assert last["closing"] == now["opening"]
    assert await client.result("beacon_getEconomy", "0x9") is None


@pytest.mark.parametrize(("method", "arguments"), [("beacon_getEconomyHistory", []), ("beacon_getValidatorRewards", ["0x0"])])
async def test_concurrent_long_histories_are_charged_by_epoch_and_read_in_short_turns(client, method, arguments):
    state, reads, charged, bursts = client.node.beacon.state, [], [], []
    last = state.economy.last_accounts
    client.node.beacon.state = replace(state, economy=replace(state.economy, accounts=replace(last, epoch=EPOCHS)))
    client.node.beacon.accounts = lambda epoch: reads.append(epoch) or replace(last, epoch=epoch)

    async def read():
        CHARGE.set(charged.append)
        history = await DECLARED[method].method.handler(SimpleNamespace(backend=client.node), [*arguments, None, hex(EPOCHS)])
        assert [int(each["epoch"], 16) for each in history] == list(range(EPOCHS))

    async with trio.open_nursery() as nursery:
        for _ in range(8):
            nursery.start_soon(read)
        while nursery.child_tasks:
            before = len(reads)
            await trio.lowlevel.checkpoint()
            bursts.append(len(reads) - before)
    assert charged == [EPOCHS] * 8
    assert max(bursts) < EPOCHS // 3


async def test_validator_rewards_add_up_to_the_totals_reported_for_the_epoch(client):
    [last] = await client.result("beacon_getEconomyHistory")
    earned = [(await client.result("beacon_getValidatorRewards", hex(index)))[0] for index in range(4)]
    flows = {flow["name"]: int(flow["value"], 16) for flow in last["flows"]}
    assert {one["epoch"] for one in earned} == {"0x0"}
    assert sum(int(one["owner"], 16) for one in earned) == flows["feesToOwners"] + flows["issuedToOwners"] > 0
    assert sum(int(one["delegators"], 16) for one in earned) == flows["feesToDelegators"] + flows["issuedToDelegators"]
    assert await client.result("beacon_getValidatorRewards", "0x9") == []
    code, message = await client.error("beacon_getValidatorRewards", "0x0", "0x0", "0x0")
    assert (code, message) == (-32602, "invalid argument 2: the epoch count is 0, want 1 to 1000")


async def test_new_network_lists_its_stakes_and_has_no_proposals(client):
    found = await client.result("beacon_getStakes")
    assert len(found["validators"]) == 4
    assert int(found["validators"][0]["stake"], 16) >= STAKE
    assert found["policy"]["burn_bp"] == hex(5000)
    assert await client.result("beacon_getProposals") == []
    assert await client.result("beacon_getStakingOperation", "0x" + "00" * 32) is None


async def test_proposal_ignores_votes_of_validators_that_joined_later(client):
    state = client.node.beacon.state
    late = replace(state.validators[3], entered=2)
    economy = replace(state.economy, proposals=(Proposal(1, 0, 1, 0, 0, 8000, 0, bytes(20), (0, 3)),))
    client.node.beacon.state = replace(state, validators=(*state.validators[:3], late), economy=economy)
    [found] = await client.result("beacon_getProposals")
    assert (int(found["votes"], 16), int(found["allVotes"], 16)) == (STAKE, 4 * STAKE)


async def test_delegations_on_shards_that_this_node_does_not_run_come_from_peers(client):
    account, mine = "0x" + "11" * 20, {"shard": "0x1", "validator": "0x2", "shares": "0x5", "value": "0x1", "tickets": []}
    told, asked = msgspec.json.encode([mine, mine | {"shard": "0x3"}]), []

    class Peers:
        async def call(self, shard, name, calls, *, is_pruned_here=False):
            asked.append((shard, name, calls))
            return [msgspec.Raw(told)]

    client.node.shards[:] = [None, None]
    client.app = RpcRouter(client.node, version="test", allowed_hosts=["node.example"], observe=client.observer, remote=Peers())
    assert await client.result("beacon_getDelegations", account) == [mine]
    assert asked == [(shard, "beacon_getDelegations", [[account]]) for shard in (0, 1)]
    for nonsense in (b"7", b"[7]", b"{", msgspec.json.encode([mine | {"shares": 5}])):
        told = nonsense
        assert (await client.error("beacon_getDelegations", account))[0] == -32005


async def test_send_operation_rejects_malformed_data_and_unknown_validators(client):
    assert (await client.error("beacon_sendOperation", "0xff"))[1].startswith("invalid argument 0: not an encoded staking")
    unknown = Instruction(9, 0, InstructionKind.LEAVE, 0, 0, 0, bytes(20), bytes(96))
    assert await client.error("beacon_sendOperation", "0x" + encode_operation(unknown).hex()) == (-32000, "there is no validator 9")


async def test_evidence_submission_rejects_malformed_and_non_conflicting_votes(client):
    assert (await client.error("beacon_sendEvidence", "0xff"))[1].startswith("invalid argument 0: not valid slashing evidence")
    vote = Vote(Instance(0, 0), 1, VoteKind.NOTARIZE, b"\1" * 32, 1, bytes(96))
    refusal = (-32000, "the two votes do not conflict")
    assert await client.error("beacon_sendEvidence", "0x" + Evidence(vote, vote).encode().hex()) == refusal


async def test_economy_methods_fail_under_rules_version_1():
    for method in ("beacon_getEconomy", "beacon_getStakes", "beacon_getProposals"):
        client = Client()
        client.node.beacon.state = None
        code, message = await client.error(method)
        assert (code, "version 1 of the rules" in message) == (-32000, True)


async def test_economy_metrics_match_the_economy_history_of_the_last_epoch(client):
    state, [last] = client.node.beacon.state, await client.result("beacon_getEconomyHistory")
    found = {(one.name, *one.labels.values()): one.value for family in economy_families(state) for one in family.samples}
    for flow in last["flows"]:
        assert found["shardnet_epoch_flow_wei", flow["name"]] == int(flow["value"], 16)
    assert found["shardnet_treasury_wei",] == int(last["closing"]["treasury"], 16) > 0
    assert found["shardnet_shard_stake_wei", "0"] == int(last["closing"]["stakes"], 16)
    assert found["shardnet_settlement_age_epochs", "0"] == 1


def test_schemas_list_every_flow_reward_part_and_outcome():
    fields = {name: schema["properties"] for name, schema in result_schemas().by_record.items()}
    assert tuple(fields["RewardParts"]) == PARTS
    for flow in FLOWS:
        assert f"`{flow.name}`" in fields["SupplyFlow"]["name"]["description"]
    for outcome in Outcome:
        assert f"`{outcome.name.lower()}`" in fields["StakingOutcome"]["outcome"]["description"]
