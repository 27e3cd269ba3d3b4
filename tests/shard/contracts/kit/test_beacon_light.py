"""The light client contract, given `beacon_getFinality` responses for a state with real signatures."""

from dataclasses import replace

import pytest

from consensus.beacon.genesis import ShardGenesis, build_genesis_state
from consensus.beacon.lineage import BeaconHeader, prove_set
from consensus.beacon.state import EpochSet, FrozenMember
from node.backend.beacon_interface import VersionsView, VersionView
from node.backend.finality import FinalityView
from node.backend.values import BlockRef
from node.rpc.methods.beacon import beacon
from primitives import bls
from primitives.api.forms import from_json
from primitives.api.parameters import NetworkParameters
from primitives.blocks import SHARDS_MAX
from primitives.forks import GENESIS_VERSION
from primitives.hashing import keccak256
from primitives.merkle import element_branch, field_branch
from primitives.receipts import empty_summary
from primitives.upgrades import in_force
from primitives.votes import Certificate, Instance, VoteKind, vote_signing_root
from shardnet.apps.bridge.light import Finality, change_arguments, creation_arguments
from tests.consensus.beacon.network import make_genesis, make_header
from tests.shard.contracts.kit.world import World
from tests.shard.engine.support import address

LENGTH, SHARDS, COIN = 4, 3, 10**18


class Beacon:
    """A fake beacon chain with only finalized blocks. Its newest shard block has the world's state."""

    def __init__(self, members=4, rules_version=2):
        self.genesis = make_genesis(shard_count=SHARDS, epoch_length=LENGTH, rules_version=rules_version)
        shards = tuple(ShardGenesis(make_header(i, 0, empty_summary(SHARDS)).encode(), 10**6) for i in range(SHARDS))
        self.state = build_genesis_state(self.genesis, shards)[1]
        self.secrets = [bls.derive_secret_key(keccak256(b"member %d" % i)) for i in range(members)]
        self.stakes = [32 * COIN + i for i in range(members)]

    def members(self, count=None, first=0):
        chosen = range(first, len(self.secrets) if count is None else first + count)
        return tuple(FrozenMember(i, self.secrets[i].public_key, self.stakes[i]) for i in chosen)

    def record(self, shard, header):
        shards = list(self.state.shards)
        shards[shard] = replace(shards[shard], height=header.number, hash=header.hash())
        self.state = replace(self.state, shards=tuple(shards))

    def elect(self, epoch, members):
        runs = (0,) * SHARDS + (epoch,)
        self.state = replace(self.state, epoch_sets=(*self.state.epoch_sets, EpochSet(epoch, b"\5" * 32, members, runs)))

    async def final(self, height, members, *, epoch=0, absent=0, shard=0, successor=None, kind=VoteKind.FINALIZE, **fields):
        """Return the newest finalized block, as a light client gets it from a node."""
        values = {"version": 1, "height": height, "view": height + 3, "epoch": 0, "proposer": 1, "timestamp": 1_700_000_000}
        values |= {name: bytes([i]) * 32 for i, name in enumerate(("parent_root", "parent_certificate", "randao_reveal"))}
        values |= {"crosslinks": bytes(32), "evidence": bytes(32), "operations": bytes(32), "state_root": self.state.hash_tree_root()}
        header = BeaconHeader(**values | fields)
        root, instance = header.hash_tree_root(), Instance(SHARDS, epoch)
        message = vote_signing_root(self.genesis.parameters.fork_version, self.genesis.root, instance, height + 3, kind, root)
        signers = tuple(place >= absent for place in range(len(members)))
        signature = bls.aggregate(tuple(self.secrets[m.index].sign(message) for m, signs in zip(members, signers, strict=True) if signs))
        certificate = Certificate(instance, height + 3, VoteKind.FINALIZE, root, signers, signature)
        record = self.state.shards[shard]
        branch = (*field_branch(record, "hash"), *element_branch(self.state.shards, SHARDS_MAX, shard), *field_branch(self.state, "shards"))
        next_set = None if successor is None else prove_set(self.state, successor)
        self.view = FinalityView(header, certificate, members, signers, BlockRef(record.height, record.hash), branch, next_set)
        return Finality(await beacon.get_finality(self, [hex(shard), None]))

    # the context attributes that the RPC method uses
    @property
    def backend(self):
        return self

    async def finality(self, shard, epoch):
        return self.view

    def versions(self):
        active = VersionView(GENESIS_VERSION, in_force(self.genesis.parameters, GENESIS_VERSION, self.genesis.timestamp))
        return VersionsView(active, None, ())

    async def light(self, world, members):
        parameters = from_json(await beacon.get_parameters(self, []), NetworkParameters)
        return world.deploy("kit/beacon_light", *creation_arguments(parameters, 0, (await self.final(1, members)).committee))


def state_header(world, shard=1, number=9):
    return replace(make_header(shard, number, empty_summary(SHARDS)), state_root=world.shard.root)


@pytest.mark.parametrize("members", [1, 4])
async def test_light_client_verifies_a_shard_storage_proof_against_a_finalized_beacon_block(members):
    world, chain = World(), Beacon(members)
    light = await chain.light(world, chain.members())
    stored = world.deploy("kit/gateway", address(0), bytes(32))
    world.must(0, stored, "connect", 4242, light)
    world.must(0, stored, "sendMessage", stored.ask("addressThere", address(1)), b"hello", [])
    header = state_header(world)
    chain.record(1, header)
    final = await chain.final(7, chain.members(), shard=1, absent=1 if members > 1 else 0)
    world.must(0, light, "update", final.committee, final.final)
    assert (light.ask("height"), light.ask("heights", chain.state.hash_tree_root())) == (7, 7)
    slot = keccak256(bytes(32) + (1).to_bytes(32, "big"))
    proof = world.shard.engine.proof(header.state_root, stored.at, [int.from_bytes(slot, "big")], lambda: None)
    proven = stored, slot, list(proof.nodes), list(proof.slots[0].nodes)
    for place in (0, 2, 3):
        assert world.reason(0, light, "prove", place, header.encode(), final.branch, *proven) is not None
    other = replace(header, state_root=bytes(32)).encode()
    assert world.reason(0, light, "prove", 1, other, final.branch, *proven) == "in no known state"
    world.must(0, light, "prove", 1, header.encode(), final.branch, *proven)
    value = light.ask("word", world.shard.parameters.chain_id(1), stored, slot)
    assert value == stored.ask("accumulators", 1) != bytes(32)
    assert light.ask("word", world.shard.parameters.chain_id(0), stored, slot) == bytes(32)


async def test_light_client_accepts_committee_change_signed_by_previous_committee():
    world, chain = World(), Beacon(7)
    first, second = chain.members(5), chain.members(5, first=2)
    light = await chain.light(world, first)
    chain.elect(2, second)
    early = await chain.final(7, first, successor=2)
    world.must(0, light, "update", early.committee, early.final)
    assert world.reason(0, light, "change", *change_arguments(early.successor)) == "not in office yet"
    boundary = await chain.final(8, first, successor=2)
    world.must(0, light, "update", boundary.committee, boundary.final)
    arguments = change_arguments(boundary.successor)
    wrongs = (4, [0, 0, 0, 3], "no new committee"), (5, 64, "in no known state"), (5, 128, "no such place"), (2, 0, "not newer")
    for place, wrong, why in wrongs:
        assert world.reason(0, light, "change", *arguments[:place], wrong, *arguments[place + 1 :]) == why
    keys, stakes = arguments[0]
    other_y = keys[:127] + bytes([keys[127] ^ 1]) + keys[128:]
    assert world.act(0, light, "change", (other_y, stakes), *arguments[1:]).status == 0
    assert world.reason(0, light, "change", (keys, [*stakes[1:], stakes[0]]), *arguments[1:]) == "in no known state"
    world.must(0, light, "change", *arguments)
    assert (light.ask("epoch"), light.ask("total")) == (2, sum(m.stake for m in second))
    stale = await chain.final(9, first)
    assert world.reason(0, light, "update", stale.committee, stale.final) == "not the committee"
    newer = await chain.final(9, second, epoch=2)
    world.must(0, light, "update", newer.committee, newer.final)


async def test_light_client_rejects_block_without_quorum_finalization():
    world, chain = World(), Beacon()
    members = chain.members()
    light = await chain.light(world, members)
    few = await chain.final(5, members, absent=2)
    assert world.reason(0, light, "update", few.committee, few.final) == "no quorum"
    notarized = await chain.final(5, members, kind=VoteKind.NOTARIZE)
    assert world.reason(0, light, "update", notarized.committee, notarized.final) == "signature"
    good = await chain.final(5, members)
    fields, *rest = good.final
    forged = [*fields[:12], b"\6" * 32]
    assert world.reason(0, light, "update", good.committee, (forged, *rest)) == "signature"
    world.must(0, light, "update", good.committee, good.final)
    older = await chain.final(4, members, state_root=b"\6" * 32)
    world.must(0, light, "update", older.committee, older.final)
    assert light.ask("height") == 5


async def test_light_client_rejects_update_that_skips_a_committee_change():
    world, chain = World(), Beacon(5)
    known, all = chain.members(4), chain.members()
    light = await chain.light(world, known)
    chain.elect(2, all)
    # the new validator's vote can be left out, so the old committee vouches for a block of the next one
    ahead = await chain.final(9, known, epoch=2, state_root=b"\6" * 32)
    world.must(1, light, "update", ahead.committee, ahead.final)
    newest = await chain.final(10, all, epoch=2)
    assert world.reason(0, light, "update", newest.committee, newest.final) == "not the committee"
    boundary = await chain.final(8, known, successor=2)
    world.must(0, light, "update", boundary.committee, boundary.final)
    world.must(0, light, "change", *change_arguments(boundary.successor))
    world.must(0, light, "update", newest.committee, newest.final)


async def test_conflicting_finalized_blocks_freeze_the_light_client():
    world, chain = World(), Beacon()
    members = chain.members()
    light = await chain.light(world, members)
    one, other = await chain.final(5, members), await chain.final(5, members, state_root=b"\6" * 32)
    later = await chain.final(6, members)
    assert world.reason(0, light, "freeze", one.committee, one.final, one.final) == "the same block"
    assert world.reason(0, light, "freeze", one.committee, one.final, later.final) == "two heights"
    world.must(1, light, "freeze", one.committee, one.final, other.final)
    assert light.ask("isFrozen")
    assert world.reason(0, light, "update", later.committee, later.final) == "frozen"
    assert world.reason(0, light, "word", 1, address(0), bytes(32)) == "frozen"


async def test_light_client_update_for_a_committee_of_128_costs_at_most_700_000_gas():
    world, chain = World(), Beacon(128)
    members = chain.members()
    light = await chain.light(world, members)
    chain.elect(2, tuple(replace(member, stake=member.stake + 7) for member in members))
    final = await chain.final(8, members, absent=42, successor=2)
    assert world.must(0, light, "update", final.committee, final.final).gas_used <= 700_000
    assert world.must(0, light, "change", *change_arguments(final.successor)).gas_used <= 1_100_000


async def test_light_client_accepts_only_valid_storage_proofs_for_a_large_contract():
    world, chain = World({bytes([1, i]) * 10: b"\0" for i in range(60)}), Beacon(1)
    light = await chain.light(world, chain.members())
    stored = world.deploy("kit/gateway", address(0), bytes(32))
    world.must(0, stored, "connect", 4242, light)
    to = stored.ask("addressThere", address(1))
    for number in range(45):
        world.must(0, stored, "sendMessage", to, b"%d" % number, [])
    header = state_header(world)
    chain.record(1, header)
    final = await chain.final(7, chain.members(), shard=1)
    world.must(0, light, "update", final.committee, final.final)
    recorded = header.encode(), final.branch
    slots = [keccak256(bytes(32) + number.to_bytes(32, "big")) for number in range(1, 46)]
    # `sent` is one byte, `peerChain` two, and the account that vouches has twenty
    slots += [number.to_bytes(32, "big") for number in (1, 6, 7)]
    proof = world.shard.engine.proof(header.state_root, stored.at, [int.from_bytes(slot, "big") for slot in slots], lambda: None)
    chain_id = world.shard.parameters.chain_id(1)
    for slot, found in zip(slots, proof.slots, strict=True):
        world.must(1, light, "prove", 1, *recorded, stored, slot, list(proof.nodes), list(found.nodes))
        word = world.shard.engine.storage(header.state_root, stored.at, int.from_bytes(slot, "big"))
        assert int.from_bytes(light.ask("word", chain_id, stored, slot), "big") == word > 0
    nodes = list(proof.slots[0].nodes)
    for slot, part in ((slots[1], nodes), (slots[0], nodes[:-1]), (slots[0], nodes[1:]), (slots[0], []), (b"\7" * 32, nodes)):
        assert world.act(1, light, "prove", 1, *recorded, stored, slot, list(proof.nodes), part).status == 0
    assert world.act(1, light, "prove", 1, *recorded, light, slots[0], list(proof.nodes), nodes).status == 0


async def test_light_client_rejects_proof_older_than_the_stored_value():
    world, chain = World(), Beacon(1)
    light = await chain.light(world, chain.members())
    stored = world.deploy("kit/gateway", address(0), bytes(32))
    world.must(0, stored, "connect", 4242, light)
    proofs, slot = [], (1).to_bytes(32, "big")  # the slot of the message count
    for height in (7, 8):
        world.must(0, stored, "sendMessage", stored.ask("addressThere", address(1)), b"", [])
        header = state_header(world, number=height)
        chain.record(1, header)
        final = await chain.final(height, chain.members(), shard=1)
        world.must(0, light, "update", final.committee, final.final)
        proof = world.shard.engine.proof(header.state_root, stored.at, [1], lambda: None)
        proofs.append((1, header.encode(), final.branch, stored, slot, list(proof.nodes), list(proof.slots[0].nodes)))
    chain_id = world.shard.parameters.chain_id(1)
    for proof, number in zip(proofs, (1, 2), strict=True):
        world.must(0, light, "prove", *proof)
        assert int.from_bytes(light.ask("word", chain_id, stored, slot), "big") == number
    assert world.reason(0, light, "prove", *proofs[0]) == "a newer one is known"
