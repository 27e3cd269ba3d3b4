"""Three shards on real executors and the real beacon transition, with epochs and changing committees, but without consensus."""

import random
from collections import Counter
from dataclasses import replace
from hashlib import sha256

from eth_abi import decode as abi_decode

from consensus.beacon.building import build_crosslink
from consensus.beacon.committees import committee_of
from consensus.beacon.crosslinks import shard_reference
from consensus.beacon.economy import term_mismatches
from consensus.beacon.epochs import is_boundary_reference
from consensus.beacon.genesis import ShardGenesis, build_genesis_state
from consensus.beacon.inbound import choose_pages
from consensus.economy.messages import Outcome
from consensus.economy.records import WEI_REQUESTS, ResultKind
from primitives.economy import COIN, STAKING
from primitives.genesis import Genesis, GenesisAccount, GenesisValidator
from primitives.headers import ShardHeader
from primitives.instructions import Instruction, instruction_message
from primitives.parameters import Parameters
from primitives.receipts import Summary
from primitives.rules import DRAFT, NEWEST
from shard.contracts import STAKING_CONTRACT
from shard.engine.interface import BlockContext
from shard.results import BuildContext
from shard.views import CallRequest, big, small
from shardnet.simulator.executors.reference import ReferenceDisk
from tests.consensus.beacon.network import GENESIS_TIME, HashScheme, Network, key_of
from tests.shard.executor.support import ROOM_MS, address, transfer

SHARDS, USERS, FOUNDERS = 3, 5, 4
USER_WEI = 20_000 * COIN
PARAMETERS = Parameters(rules_version=NEWEST, rules_draft=DRAFT, shard_count=SHARDS, epoch_length=4)
COINBASE = b"\xc0" * 20


class RegistryScheme(HashScheme):
    """A fake signature scheme for validators with arbitrary keys, because deposits need real BLS keys."""

    def __init__(self, world):
        self._world = world

    def sign(self, validator_index, message):
        return sha256(self._world.state.validators[validator_index].public_key + message).digest() * 3


class EconomyWorld(Network):
    """A network that audits all balances after each beacon block."""

    def __init__(self, seed):
        founders = [
            GenesisValidator(
                public_key=key_of(i),
                proof_of_possession=bytes(96),
                stake=1000 * COIN,
                fee_address=COINBASE,
                owner=address(i),
                owner_shard=i % SHARDS,
            )
            for i in range(FOUNDERS)
        ]
        accounts = [GenesisAccount(address=address(i), balance=USER_WEI) for i in range(USERS)]
        self.genesis = Genesis(parameters=PARAMETERS, timestamp=GENESIS_TIME, seed=b"\7" * 32, accounts=accounts, validators=founders)
        self.parameters, self.scheme, self.random = PARAMETERS, RegistryScheme(self), random.Random(seed)
        self.executors = [ReferenceDisk(self.genesis, shard, "fast").open() for shard in range(SHARDS)]
        heads = [executor.head() for executor in self.executors]
        self.block, self.state = build_genesis_state(self.genesis, [ShardGenesis(h.genesis_header, small(h.genesis_supply)) for h in heads])
        self.down = [[] for _ in range(SHARDS)]
        """By shard: all receipts that the beacon chain has sent there."""
        self.silent = set()
        """Validators that vote only where a quorum needs them."""
        self.seen = Counter()

    # -- shards

    def extend_shard(self, shard, user=None, to=STAKING, value=0, data=b""):
        """Add a shard block, with a transaction from `user` if one is given."""
        executor = self.executors[shard]
        if is_boundary_reference(self.state, self.state.shards[shard], self._header(shard).parent_beacon_block_root):
            self.extend_beacon([shard])
        parent, candidates = executor.latest.result, []
        if user is not None:
            candidates = [transfer(self.genesis, user, executor.account(address(user))[0], to, value, 700_000, data, shard=shard)]
        available = {SHARDS: tuple(self.down[shard][Summary.decode(parent.summary).incoming[SHARDS].count :])}
        reference, epoch = shard_reference(self.state, self.root, shard), self.state.shards[shard].instance_epoch
        context = BuildContext.of(reference, COINBASE, epoch, parent.number + 1, 0, GENESIS_TIME, available)
        built = executor.build(parent.hash, context, candidates, ROOM_MS)
        assert not built.rejected, built.rejected
        executor.finalize(built.result.hash)

    def call(self, shard, user, method, *arguments, value=0):
        """Send a transaction to Staking. It may revert."""
        self.extend_shard(shard, user, STAKING, value, STAKING_CONTRACT.encode_call(method, *arguments))

    def balance(self, shard, account):
        return self.executors[shard].account(account)[1]

    def position(self, shard, user, validator):
        """Return the user's shares, and the orders whose tickets it can settle."""
        header, reference = self._header(shard), shard_reference(self.state, self.root, shard)
        context = BlockContext(
            header.number + 1, GENESIS_TIME, COINBASE, header.gas_limit, 0, bytes(32), reference, lambda _: bytes(32), header.version
        )
        data = STAKING_CONTRACT.encode_call("positionOf", address(user), validator)
        output = self.executors[shard].engine.call(header.state_root, context, CallRequest(COINBASE, STAKING, None, big(0), big(0), data))
        shares, tickets = abi_decode(("uint256", "(uint32,uint256,uint256,bool)[]"), output.output)
        return shares, [order for order, _, _, is_ready in tickets if is_ready]

    def _header(self, shard):
        return ShardHeader.decode(self.executors[shard].latest.result.header)

    # -- the beacon chain

    def instruction(self, validator, kind, target=0, value=0, shard=0, to=bytes(20)):
        """Return an instruction signed with the validator's key."""
        made = Instruction(validator, self.state.validators[validator].operations, kind, target, value, shard, to, signature=bytes(96))
        message = instruction_message(PARAMETERS.fork_version, self.genesis.root, made)
        return replace(made, signature=self.scheme.sign(validator, message))

    def extend_beacon(self, shards=(), instructions=(), evidence=()):
        """Add a beacon block that crosslinks the newest blocks of `shards`, and imports all recorded receipts for the beacon chain."""
        links = [link for link in map(self._crosslink, shards) if link is not None]
        pages = choose_pages(self.state, {shard: self._up(shard) for shard in range(SHARDS)}, PARAMETERS)
        before, parent = self.state, self.parent_certificate(self._voters(SHARDS))
        self.accept(self.next_block(links, parent, evidence, operations=(*pages, *instructions)))
        for sent in self.state.economy.sent:
            self.down[sent.receipt.destination].append(sent.receipt)
        self.seen.update(Outcome(answer.outcome).name.lower() for answer in self.state.economy.answers)
        for executor, old, record in zip(self.executors, before.shards, self.state.shards, strict=True):
            if record.instance_epoch != old.instance_epoch:
                self.seen["handovers"] += 1
                self.seen["void blocks"] += len(executor.truncate(record.hash))
        self.check()

    def _crosslink(self, shard):
        result = self.executors[shard].latest.result
        finalization = self.finalization(self._header(shard), shard, self._voters(shard))
        return build_crosslink(self.state, result.header, Summary.decode(result.summary), finalization)

    def _voters(self, chain):
        """Return the positions of the members that vote. Some members are late and left out."""
        members = committee_of(self.state, chain).members
        voters = [place for place, member in enumerate(members) if member.index not in self.silent and self.random.random() < 0.9]
        has_quorum = 3 * sum(members[place].stake for place in voters) > 2 * sum(member.stake for member in members)
        return voters if has_quorum else None

    def _up(self, shard):
        """Return the shard's recorded receipts that the beacon chain has not imported yet."""
        first, end = self.state.own.incoming[shard].count, self.state.recorded_out(shard, SHARDS).count
        return self.executors[shard].outgoing(SHARDS, first, end - first).receipts if end > first else ()

    def check(self):
        """Audit supply by summing individual accounts, receipts and entries, independently of the totals that the rules maintain."""
        state, economy = self.state, self.state.economy
        wei = state.fee_pool + state.treasury + sum(v.total for v in state.validators) + sum(lot.wei for lot in economy.lots)
        wei += sum(request.amount for request in economy.requests if request.kind in WEI_REQUESTS)
        for shard, record in enumerate(state.shards):
            wei += self.executors[shard].total_wei(record.hash)
            wei += sum(result.amount for result in economy.results[shard] if result.kind != ResultKind.MINTED)
            wei += sum(receipt.amount for receipt in (*self._up(shard), *self.down[shard][record.summary.incoming[SHARDS].count :]))
        surplus = wei - (state.genesis_wei + state.issued - state.burned)
        assert surplus == 0, f"{surplus:+} wei at beacon block {state.height}"
        assert term_mismatches(state) == {}
