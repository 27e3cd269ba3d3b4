"""The simulation loop: one seed, one event queue ordered by simulated time, and a network that loses and delays messages."""

from __future__ import annotations

import functools
import heapq
import random
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any, Protocol

from consensus.beacon.genesis import build_genesis_state
from consensus.beacon.state import BeaconState
from consensus.beacon.transition import process_block
from node.core import effects as fx
from node.core.context import Transition
from node.faults.personas.names import check_personas
from node.faults.personas.registry import PERSONAS
from node.hosting.shards import genesis_of_shards
from p2p.messages import ConsensusBatch, Request
from primitives.blocks import BeaconBlock
from primitives.economy import COIN, STAKING, EconomyRules
from primitives.genesis import Genesis, GenesisValidator
from primitives.hashing import sha256
from primitives.parameters import Committees, Parameters
from primitives.rules import DRAFT, NEWEST
from shard.transactions import Transaction, decode_transaction, recover_sender
from shardnet.simulator.checks import Checks
from shardnet.simulator.environment import Cancel
from shardnet.simulator.executors import BlockCache, Disk, Machine, ReferenceDisk, StandInDisk
from shardnet.simulator.faults import FAULTS, NetworkModel
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.overload import Overload
from shardnet.simulator.runtime import Resume
from shardnet.simulator.signatures import SIGNATURES, Keys
from shardnet.simulator.stakers import INSTRUCTIONS, OWN_STAKE, deposit_validator, send_instruction
from shardnet.simulator.transitions import TransitionCache
from shardnet.simulator.transport import Transport
from shardnet.simulator.workload import STAKING_GAS, Arrival, User, draw, gas_factor, genesis_accounts, make_users, sign

USERS = 24
GENESIS_TIME = 1_700_000_000
VIEW_MS = 1500
"""Approximate duration of a consensus view in ms. It is used to spread transactions and faults evenly over a simulation."""
FAULTS_FROM_MS = 4000
"""Simulated time in ms before which no node crashes and no link fails. In a very short simulation, all faults start at this time."""
WALLET_RESEND_MS = 20_000
"""Time after which a simulated wallet resends a transaction that is not final yet."""
EPOCH_LENGTH = 12
"""Epoch length in beacon blocks, short enough that every run spans several epochs."""
QUICK_ECONOMY = EconomyRules(reweigh=1, growth=4, unbonding=3, voting=2, bond_min=10 * COIN)
"""Staking rules with short delays, so that validators join, exit, earn rewards and vote on proposals within a few epochs."""
NODES_PER_NEWCOMER = 4
SETTLE_TIMEOUT_MS = 240_000
"""Simulated time in ms allowed for all cross-shard messages to be delivered after fault injection has ended."""


def newest_parameters(
    shards: int, epoch_length: int, committees: Committees = Committees.SAMPLED, economy: EconomyRules | None = None
) -> Parameters:
    """Return the parameters of a network that follows the newest rules."""
    return Parameters(
        rules_version=NEWEST,
        rules_draft=DRAFT,
        committees=committees,
        shard_count=shards,
        epoch_length=epoch_length,
        economy=economy or EconomyRules(),
    )


class Greeter(Protocol):
    """Makes the connections between nodes, and screens their gossip, in place of `World`."""

    def on_start(self, node: SimulatedNode) -> None: ...

    def on_stop(self, node: SimulatedNode) -> None: ...

    def passes(self, source: SimulatedNode, target: SimulatedNode, message: object) -> bool: ...


class World:
    """A simulated network with one node per validator, and optional observer nodes."""

    filter_request: Callable[[int, int, Request, Resume], Resume] | None = None
    """A function (source, target, request, receiver of the response) that sees each request first. It returns the receiver to use."""
    greetings: Greeter | None = None
    """Set while a script of `shardnet.simulator.restores` runs."""
    is_upgrading: bool = False
    """True while a script of `shardnet.simulator.upgrades` runs."""
    final_version: int | None = None
    """The block version that every chain must reach, or None if no such script was planned."""
    counts_blocks: bool = False
    """True if a run may end after its number of beacon blocks, although views restart with each committee."""

    def __init__(
        self,
        seed: int,
        nodes: int = 7,
        shards: int = 2,
        faults: str = "standard",
        signatures: str = "fast",
        executors: str = "reference",
        parameters: Parameters | None = None,
        second_epoch: frozenset[int] | None = None,
        observers: Sequence[Collection[int]] = (),
        observers_join_ms: int = 0,
        personas: Mapping[int, str] | None = None,
        newcomers: int = 0,
        abusers: int = 0,
        wallets: int = 0,
    ) -> None:
        """Create the network and schedule its nodes to start.

        Args:
            seed: the source of all randomness.
            nodes: number of genesis validators.
            shards: number of shards.
            faults: a profile name from `FAULTS`.
            signatures: a scheme name from `SIGNATURES`.
            executors: "reference" or "fast" for that EVM, "both" to alternate them by node, or "stand-in" for no EVM.
            parameters: network parameters to use instead of the defaults. They must have `shards` shards.
            observers: for each additional node without a validator, the shards that it hosts.
            observers_join_ms: simulated time at which the observers start. They sync from the genesis block.
            second_epoch: the validators that serve in epoch 1 (default: all). All validators serve again in epoch 2.
            personas: misbehaviours from `PERSONA_NAMES` by node, for less than a third of the validators.
            newcomers: number of additional nodes whose validators register during the run.
            abusers: number of additional funded accounts for `shardnet.simulator.abusers.flood`.
            wallets: number of additional funded accounts for `shardnet.simulator.upgrades` or `shardnet.simulator.congestion`.

        Raises:
            InvalidConfig: a persona or node is unknown, or there are too many personas.
        """
        self.personas = dict(sorted((personas or {}).items()))
        check_personas(self.personas, nodes)
        self.seed = seed
        self._second_epoch = second_epoch
        self.rng = random.Random(seed)
        self.network = NetworkModel(FAULTS[faults], self.rng)
        self.transport = Transport(self)
        self.now_ms = 0
        self._heap: list[tuple[int, int, Callable[[], Any]]] = []
        self._count = 0
        self.checks = Checks(frozenset(self.personas))
        known = range(nodes + newcomers)
        self._make_accounts(known[nodes:], abusers, wallets)
        self.machines = {index: Machine() for index in range(len(known) + len(observers))}
        seeds = [sha256(b"shardnet.simulated-validator" + seed.to_bytes(8, "big") + i.to_bytes(4, "big")) for i in known]
        self.keys: Keys = SIGNATURES[signatures](seeds[:nodes], seeds[nodes:])
        self.genesis = self._make_genesis(parameters or Parameters(shard_count=shards), seeds[:nodes])
        self.uses_stand_in = executors == "stand-in"
        """True in the fast mode, which has no EVM and does not serialize gossip."""
        self._executors = executors
        """The name of the executor mode."""
        self.transition: Transition = TransitionCache() if self.uses_stand_in else process_block
        self._block_cache = BlockCache(self.genesis) if self.uses_stand_in else None
        self._transactions: dict[bytes, tuple[Transaction, bytes]] = {}
        self.nodes = self._make_nodes(nodes, known, observers)
        self.honest = [node for node in self.nodes if node.settings.persona_type is None]
        self.has_accidents = False
        """True while a script of `shardnet.simulator.accidents` runs."""
        self.gas_factor = gas_factor(self.genesis.parameters.chain_config(0).schedule)
        self.sent: list[Arrival] = []
        """The account balances to expect once all simulated user transactions and their cross-shard effects are complete."""
        self._plan_starts(len(known), observers_join_ms)

    def _make_accounts(self, newcomers: Sequence[int], abusers: int, wallets: int) -> None:
        others = USERS + len(newcomers)
        accounts = make_users(self.seed, others + abusers + wallets)
        self.users: list[User] = accounts[:USERS]
        self.owners: dict[int, User] = dict(zip(newcomers, accounts[USERS:others], strict=True))
        """The accounts that pay the deposits of validators who join after genesis, by node index. Each owns its validator."""
        self.abusers: list[User] = accounts[others : others + abusers]
        self.wallets: list[User] = accounts[others + abusers :]

    def _make_genesis(self, parameters: Parameters, key_seeds: Sequence[bytes]) -> Genesis:
        return Genesis(
            parameters=parameters,
            timestamp=GENESIS_TIME,
            seed=sha256(b"seed" + self.seed.to_bytes(8, "big")),
            validators=tuple(self._validator(index, secret[:20]) for index, secret in enumerate(key_seeds)),
            accounts=genesis_accounts([*self.users, *self.owners.values(), *self.abusers, *self.wallets], parameters),
        )

    def _make_nodes(self, validators: int, known: range, observers: Sequence[Collection[int]]) -> list[SimulatedNode]:
        """Return a node for each genesis validator, newcomer and observer, in this order, with the personas assigned."""
        nodes = [SimulatedNode(self, index, self._first_shards(index), is_validator=index < validators) for index in known]
        nodes += [SimulatedNode(self, index, hosted, is_validator=False) for index, hosted in enumerate(observers, len(known))]
        for index, name in self.personas.items():
            nodes[index].settings.persona_type = PERSONAS[name]
        return nodes

    def _first_shards(self, node: int) -> Collection[int]:
        """Return the shards that a validator's node opens at its first start."""
        return range(self.genesis.parameters.shard_count)

    def _plan_starts(self, known: int, observers_join_ms: int) -> None:
        for node in self.nodes:
            start_ms = observers_join_ms if node.index >= known else 0
            self.at(start_ms + self.rng.randint(0, 300), functools.partial(self.start, node))

    def new_disk(self, shard: int, node: int = 0) -> Disk:
        if self._block_cache is not None:
            return StandInDisk(self._block_cache, shard, self.machines[node])
        return ReferenceDisk(self.genesis, shard, ("reference", "fast")[node % 2] if self._executors == "both" else self._executors)

    def transaction(self, raw: bytes) -> tuple[Transaction, bytes]:
        """Decode a transaction and recover its sender, cached for all nodes."""
        if raw not in self._transactions:
            decoded = decode_transaction(raw)
            self._transactions[raw] = decoded, bytes(recover_sender(decoded))
        return self._transactions[raw]

    @functools.cached_property
    def beacon_genesis(self) -> tuple[BeaconBlock, BeaconState]:
        """The beacon chain's genesis block and state. If `second_epoch` was given, only those validators serve in epoch 1."""
        heads = {shard: self.new_disk(shard).open().head() for shard in range(self.genesis.parameters.shard_count)}
        block, state = build_genesis_state(self.genesis, genesis_of_shards(self.genesis, heads))
        if self._second_epoch is None:
            return block, state
        first, second = state.epoch_sets
        members = tuple(member for member in second.members if member.index in self._second_epoch)
        second = replace(second, members=members, runs=(1,) * len(second.runs))
        state = replace(state, epoch_sets=(first, second))
        return replace(block, state_root=state.hash_tree_root()), state

    def _validator(self, index: int, fee_address: bytes) -> GenesisValidator:
        public_key, proof = self.keys.public(index)
        return GenesisValidator(public_key=public_key, proof_of_possession=proof, stake=OWN_STAKE, fee_address=fee_address)

    # -- time

    def at(self, time_ms: int, action: Callable[[], Any]) -> None:
        """Schedule `action` at the simulated time `time_ms`, or now if that has passed."""
        self._count += 1
        heapq.heappush(self._heap, (max(time_ms, self.now_ms), self._count, action))

    def run_until(self, done: Callable[[], bool], limit_ms: int) -> bool:
        """Process events until `done()` is true. Return False if `limit_ms` of simulated time passes first, or an invariant is violated."""
        heap = self._heap
        violations = self.checks.violations
        end = self.now_ms + limit_ms
        while not done():
            if not heap or heap[0][0] > end or violations:
                return False
            self.now_ms, _, action = heapq.heappop(heap)
            action()
        return True

    def run_until_each(self, done: Callable[[SimulatedNode], bool], limit_ms: int) -> bool:
        """Process events until all honest nodes satisfy `done` at the same time. Return False on timeout or a broken invariant."""
        honest = self.honest
        last = honest[0]
        """The node that was last found unfinished. It is tested first, which usually saves testing the others."""

        def all_done() -> bool:
            nonlocal last
            if not done(last):
                return False
            for node in honest:
                if not done(node):
                    last = node
                    return False
            return True

        return self.run_until(all_done, limit_ms)

    def run_until_finalized(self, height: int, limit_ms: int = SETTLE_TIMEOUT_MS) -> bool:
        """Process events until all chains on all honest nodes are final at `height`. Return False on a timeout or a violation."""

        def reached(node: SimulatedNode) -> bool:
            return node.is_alive and all(c.tree.head.info.height >= height for c in node.core.chains)

        return self.run_until_each(reached, limit_ms)

    # -- network

    @property
    def extends_requests(self) -> bool:
        return self.transport.extends_requests

    def gossip(self, source: int, event: fx.GossipReceived, targets: Collection[int] | None = None, extra_ms: int = 0) -> None:
        """Deliver a gossip message to all other nodes, or to `targets`. Each copy is delayed or lost independently."""
        if isinstance(event.message, ConsensusBatch):
            self.checks.conduct.on_sent(source, event.message)
            if event.topic.chain in self.network.stalled:
                return
            extra_ms += 0 if event.message.proposals else self.network.late_votes_ms.get(event.topic.chain, 0)
        for node in self.nodes:
            if self.greetings is not None and not self.greetings.passes(self.nodes[source], node, event.message):
                continue
            if (
                node.index != source
                and (targets is None or node.index in targets)
                and not self.network.withholds(node.index, event.message)
            ):
                lag_ms = extra_ms if node.persona is None else extra_ms + node.persona.lag_ms()
                for delay in self.network.delays(source, node.index):
                    self.transport.carry(source, node, event, delay + lag_ms)

    def send_request(self, source: int, target: int, request_id: int, request: Request) -> None:
        """Deliver a node's request to a peer, and queue the response as an event."""
        self.exchange(source, target, request, functools.partial(self._queue_response, source, request_id), request_id)

    def _queue_response(self, node: int, request_id: int, response: Any) -> None:
        self.nodes[node].enqueue(fx.ResponseReceived(request_id, None if self.network.withholds(node, response) else response))

    def exchange(
        self, source: int, target: int, request: Request, on_response: Callable[[Any], None], request_id: int | None = None
    ) -> Cancel:
        """Deliver a request to a peer and pass its response to `on_response`, or None after a timeout. See `Transport.exchange`."""
        if self.filter_request is not None:
            on_response = self.filter_request(source, target, request, on_response)
        return self.transport.exchange(source, target, request, on_response, request_id)

    def cancel_request(self, source: int, request_id: int) -> None:
        """Make a request of a node's core fail."""
        self.transport.cancel(source, request_id)

    # -- faults and users

    def start(self, node: SimulatedNode) -> None:
        """Start or restart a node, and connect it to all running nodes. Do nothing if the node is already running."""
        if node.is_alive:
            return
        node.start()
        self.checks.after_restart(node, self.now_ms)
        if self.greetings is None:
            self._connect(node)
        else:
            self.greetings.on_start(node)

    def join(self, shards: Collection[int]) -> SimulatedNode:
        """Add an observer that hosts `shards`, start it, and return it."""
        self.machines[len(self.nodes)] = Machine()
        self.nodes.append(SimulatedNode(self, len(self.nodes), shards, is_validator=False))
        self.start(self.nodes[-1])
        return self.nodes[-1]

    def _connect(self, node: SimulatedNode) -> None:
        for other in self.nodes:
            if other is not node and other.is_alive and self.network.are_connected(node.index, other.index):
                other.receive(fx.PeerConnected(node.name))
                node.receive(fx.PeerConnected(other.name))

    def start_with_one_peer(self, node: SimulatedNode, first: SimulatedNode, lead_ms: int) -> None:
        """Restart a node so that it reaches only the peer `first` for `lead_ms`, and then all others."""
        if node.is_alive:
            self.stop(node)
        self.network.only_peer[node.index] = first.index
        self.start(node)
        self.at(self.now_ms + lead_ms, functools.partial(self.connect_to_all, node))

    def connect_to_all(self, node: SimulatedNode) -> None:
        """End a node's restriction to one peer."""
        self.network.only_peer.pop(node.index, None)
        if node.is_alive:
            self._connect(node)

    def stop(self, node: SimulatedNode) -> None:
        """Stop a running node as kill -9 would."""
        node.crash()
        self.transport.on_stop(node.index)
        if self.greetings is not None:
            self.greetings.on_stop(node)
        for other in self.nodes:
            if other.is_alive:
                other.receive(fx.PeerDisconnected(node.name))

    def crash(self, node: SimulatedNode, down_ms: int) -> None:
        """Stop a node as kill -9 would, and restart it after `down_ms`."""
        if node.is_alive:
            self.stop(node)
            self.at(self.now_ms + down_ms, lambda: self.start(node))

    def pause(self, duration_ms: int) -> None:
        """Freeze all nodes and the network for `duration_ms`, as when a laptop sleeps. Events due during the pause run when it ends."""
        due = sorted(self._heap)
        self._heap.clear()
        self.now_ms += duration_ms
        for time_ms, _, action in due:
            self.at(time_ms, action)

    def plan_overload(self, overload: Overload) -> None:
        """Schedule a node to freeze or slow down, unless the faults have ended by then."""
        begin = functools.partial(self.nodes[overload.node].load.begin, overload.kind, overload.duration_ms)
        self.at(overload.start_ms, functools.partial(self._unless_healed, begin))

    def heal(self) -> None:
        """End all network faults, crashes and slowdowns. Misbehaving validators continue, and a freeze runs to its end."""
        self.network.heal()
        for node in self.nodes:
            node.disarm_crash()
            node.load.end_slowdown()
        self.checks.heal(self.nodes)

    def split(self, island: frozenset[int], duration_ms: int) -> None:
        """Partition the nodes in `island` from the others for `duration_ms`."""
        if not self.network.is_healed:
            self.network.island = island
            self.at(self.now_ms + duration_ms, functools.partial(self._join, island))

    def _join(self, island: frozenset[int]) -> None:
        if self.network.island == island:
            self.network.island = frozenset()

    def plan(self, views: int) -> None:
        """Schedule user transactions, crashes and network faults across the expected duration of `views` consensus rounds."""
        span_ms = max(views * VIEW_MS, FAULTS_FROM_MS)
        for user in self.users:
            shard, raw, arrival = draw(self.rng, user, self.genesis.parameters, len(self.genesis.validators), self.gas_factor)
            self.sent.append(arrival)
            self._submit_until_final(shard, user.address, raw, self.rng.randint(3000, span_ms))
        if self.genesis.parameters.rules.has_staking:
            for _ in range(INSTRUCTIONS):
                node = self.nodes[self.rng.randrange(len(self.nodes))]
                self.at(self.rng.randint(3000, span_ms), functools.partial(send_instruction, self, node))
        for index in list(self.owners)[:1]:
            self.at(3000, functools.partial(deposit_validator, self, self.nodes[index]))
        self.plan_faults(span_ms)

    def plan_faults(self, until_ms: int, from_ms: int = FAULTS_FROM_MS) -> None:
        """Schedule the crashes, partitions and failing links of the fault profile, at random times within an interval."""
        rng = self.rng
        faults = self.network.faults
        network = self.network
        count = len(self.nodes)
        for node in self.nodes:
            node.clock.skew_ms = rng.randint(-faults.skew_ms, faults.skew_ms)
        for number in range(faults.crashes):
            node = self.nodes[rng.randrange(count)]
            down_ms = rng.randint(*faults.down_ms)
            if number % 2:
                ends = functools.partial(node.arm_crash, rng.choice((None, *range(6))), down_ms)
            else:
                ends = functools.partial(self.crash, node, down_ms)
            self.at(rng.randint(from_ms, until_ms), functools.partial(self._unless_healed, ends))
        for _ in range(faults.partitions):
            island = frozenset(rng.sample(range(count), count // 2))
            self.at(rng.randint(from_ms, until_ms), functools.partial(self.split, island, rng.randint(2000, 15_000)))
        for links, planned in ((network.cut, faults.cuts), (network.slowed, faults.slow_links)):
            for _ in range(planned):
                source, target = rng.sample(range(count), 2) if count > 1 else (0, 0)
                start_ms = rng.randint(from_ms, until_ms)
                self.at(start_ms, functools.partial(self._unless_healed, functools.partial(links.add, (source, target))))
                self.at(start_ms + rng.randint(2000, 20_000), functools.partial(links.discard, (source, target)))

    def _unless_healed(self, action: Callable[[], Any]) -> None:
        if not self.network.is_healed:
            action()

    def submit_staking(self, shard: int, owner: User, wei: int, data: bytes) -> None:
        """Submit a call to the Staking contract from `owner`. It uses nonce 0, so it must be the account's first transaction."""
        raw = sign(owner, self.genesis.parameters, shard, STAKING, wei, data, gas=STAKING_GAS * self.gas_factor)
        self._submit_until_final(shard, owner.address, raw, self.now_ms)

    def _submit_until_final(self, shard: int, sender: bytes, raw: bytes, when_ms: int) -> None:
        """Submit a transaction at `when_ms`, and resend it to random nodes until it is in a final block."""

        def attempt() -> None:
            alive = [node for node in self.nodes if node.is_alive and shard in node.executors]
            if alive:
                node = alive[self.rng.randrange(len(alive))]
                if self._is_spent(node, shard, sender):
                    return
                node.submit(shard, raw, is_local=True)
            self.at(self.now_ms + WALLET_RESEND_MS, attempt)

        self.at(when_ms, attempt)

    @staticmethod
    def _is_spent(node: SimulatedNode, shard: int, sender: bytes) -> bool:
        return node.executors[shard].account(sender)[0] > 0

    def has_delivered_all(self) -> bool:
        """Return whether every honest node is running and its balances show that all transfers and refunds have arrived."""
        return all(map(self.has_delivered_at, self.honest))

    def has_delivered_at(self, node: SimulatedNode) -> bool:
        """Return whether this node's account balances show that all transfers arrived. Return False if it is down or syncing."""
        if not node.is_alive or len(node.executors) < len(node.disks):
            return False
        return all(
            arrival.least <= node.executors[arrival.shard].account(arrival.account)[1] <= arrival.most
            for arrival in self.sent
            if arrival.shard in node.disks
        )

    def has_slashed_all(self) -> bool:
        """Return whether all honest nodes have slashed every validator that was caught equivocating."""
        return all(map(self.has_slashed_at, self.honest))

    def has_slashed_at(self, node: SimulatedNode) -> bool:
        """Return whether `node` is running and has seen the slashing of every validator that was caught equivocating."""
        return node.is_alive and not self.checks.conduct.unslashed(node)
