"""Three shards with real executors and the real beacon transition, and contracts that move between them."""

import json
from functools import partial
from pathlib import Path
from unittest import mock

from eth_abi import decode, encode

from consensus.beacon.crosslinks import shard_reference
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from shard import system
from shard.contracts import MOVER, MOVER_CONTRACT, build
from shard.executor.queries.call_simulation import CallSimulator
from shard.executor.queries.reads import ShardReader
from shard.moving.records import stage_of
from shard.results import BuildContext
from shard.views import CallRequest, big
from shardnet.simulator.executors.reference import ReferenceDisk
from tests.consensus.beacon.network import GENESIS_TIME
from tests.shard.executor.support import ROOM_MS, address, transfer
from tests.simulation.receipt_moves import copy_storage
from tests.simulation.receipt_world import COINBASE, SHARDS, ReceiptWorld

COIN = 10**18
KEEPER, STRANGER, OTHER, ISSUER = range(4)
NOTICE, REST = 3, 40
SHOP = json.loads((build.EXAMPLES / "moving" / "shop.json").read_text())


def call_data(signature, *arguments):
    """Return the ABI-encoded call of `name(type,...)` with these arguments."""
    kinds = signature[signature.index("(") + 1 : -1]
    return keccak256(signature.encode())[:4] + encode(kinds.split(",") if kinds else [], arguments)


def created_by(*nonces):
    """Encode how an address derives from its creator's by these nonces, in the form that `Mover.invite` takes."""
    return b"".join(b"\0" + nonce.to_bytes(8, "big") for nonce in nonces)


def error(signature, *arguments):
    """Return the ABI-encoded revert data of an error."""
    return call_data(signature, *arguments)


AGENT, OWNED = b"\x61" * 20, b"\x62" * 20
AGENT_CODE = bytes.fromhex(
    "5f3560e01c6031576020361015601157005b5f5f602036038060205f375f345f355af13d5f5f3e602d573d5ffd5b3d5ff35b60015f5260205ff3"
)
"""Answers 1 to every function, so that it permits every move. Otherwise it calls the account that its input begins with."""
OWNED_CODE = bytes.fromhex("36600414600a575f5ffd5b5f545f5260205ff3")
"""Has no function but `owner()`, which returns slot 0."""


def short_times():
    """Create genesis states with short waiting periods before and after a move."""
    return mock.patch.object(system, "blocks_of_moves", return_value=(NOTICE, REST))


class Shards(ReceiptWorld):
    """Three shards on which every transaction gets its own block."""

    def __init__(self, engine="reference", accounts=()):
        with short_times():
            super().__init__(accounts, engine)

    # -- a shop that moves from shard 0 to shard 1

    def open_shop(self, shard=0, user=KEEPER):
        """Deploy a shop contract. Return its address and its derivation from the keeper's address."""
        nonce = self.executors[shard].account(address(user))[0]
        return self.deploy(shard, user, bytes.fromhex(SHOP["bytecode"][2:])), created_by(nonce)

    def request(self, group, assets=(), source=0, target=1, user=KEEPER):
        """Request a move, and return its id."""
        requested = self.mover(source, user, "request", group, assets, target, value=COIN)
        assert requested.status == 1, requested
        return self.logs(requested, "Requested")[0].topics[1]

    def send_away(self, group, derivations, assets=(), source=0, target=1):
        """Request a move and let its contracts leave. Return the move's id."""
        move = self.request(group, assets, source, target)
        for account, derivation in zip(group, derivations, strict=True):
            assert self.mover(target, KEEPER, "invite", account, source, derivation).status == 1
        self.wait(source, NOTICE)
        assert self.mover(source, STRANGER, "leave", move).status == 1
        return move

    def issue(self, version="token"):
        """Deploy a token on all shards. The keeper holds the whole supply on shard 0."""
        kinds = ("string", "string", "uint256", "address", "uint32", "uint256")
        return self._everywhere(version, kinds, ("Pebble", "PBL", 1000, address(KEEPER), 0, self.parameters.chain_id_base))

    def issue_nft(self):
        """An NFT contract on all shards. The keeper mints on shard 0."""
        kinds = ("string", "string", "address", "uint32", "uint256")
        return self._everywhere("nft", kinds, ("Thing", "THG", address(KEEPER), 0, self.parameters.chain_id_base))

    def _everywhere(self, name, kinds, arguments):
        artefact = json.loads((Path(build.__file__).parent / f"{name}.json").read_text())
        creation = bytes.fromhex(artefact["bytecode"][2:]) + encode(kinds, arguments)
        (address_of_all,) = {self.deploy(shard, ISSUER, creation) for shard in range(SHARDS)}
        return address_of_all

    # -- transactions

    def act(self, shard, user, to, data=b"", value=0, gas=5_000_000):
        """Mine a transaction in a block of its own, and return its stored record."""
        nonce = self.executors[shard].account(address(user))[0]
        self.extend_shard(shard, [transfer(self.genesis, user, nonce, to or b"", value, gas, data, shard=shard)])
        executor = self.executors[shard]
        return list(executor.store.transactions(executor.latest.result.hash))[-1]

    def mover(self, shard, user, method, *arguments, value=0):
        return self.act(shard, user, MOVER, MOVER_CONTRACT.encode_call(method, *arguments), value)

    def follow(self, shard, contract, asset, user=STRANGER):
        return self.mover(shard, user, "follow", contract, asset, value=COIN)

    def deploy(self, shard, user, creation):
        made = self.act(shard, user, None, creation)
        assert made.status == 1
        return made.contract_address

    def wait(self, shard, blocks):
        for _ in range(blocks):
            self.extend_shard(shard)

    def other_node(self, shard):
        """Return another node's executor, which has executed all blocks."""
        with short_times():
            executor = ReferenceDisk(self.genesis, shard).open()
        for height in range(1, self.executors[shard].latest.result.number + 1):
            self.tell(shard, height, executor)
        return executor

    def tell(self, shard, height, executor):
        """Execute a block on another node's executor."""
        result = executor.execute(self.executors[shard].blocks(height, 1)[0], self._reference(shard, height), COINBASE)
        executor.finalize(result.hash)

    def _reference(self, shard, height):
        return shard_reference(*self.states[self.referenced[shard][height]], shard)

    def travel(self, rounds=1):
        """Deliver all receipts in flight, and in further rounds the receipts that they cause."""
        for _ in range(rounds):
            for shard in range(SHARDS):
                self.crosslink_shard(shard)
            for shard in range(SHARDS):
                self.extend_shard(shard)

    def attempt(self, shard, user, to, data, executor=None, others=()):
        """Build a block from transactions of `user` and `others`, without finalizing it. The builder may omit them."""
        executor = executor or self.executors[shard]
        reference = shard_reference(*self.states[self.referenced[shard][-1]], shard)
        context = BuildContext.of(reference, COINBASE, 0, executor.latest.result.number + 1, 0, GENESIS_TIME, {})
        transactions = [
            transfer(self.genesis, one, executor.account(address(one))[0], to, 0, 5_000_000, data, shard=shard) for one in (user, *others)
        ]
        return executor.build(executor.latest.result.hash, context, transactions, ROOM_MS)

    def copy_storage(self, shard, executor=None, state_root=None):
        """Copy the storage of arrived contracts, as `receipt_moves.copy_storage` does."""
        return copy_storage(self, shard, executor, state_root)

    # -- queries

    def ask(self, shard, to, signature, *arguments, answer=("uint256",), sender=None):
        """Return the decoded result of a view call, or the raw output if it fails."""
        outcome = self.call(shard, to, call_data(signature, *arguments), sender)
        if not outcome.success:
            return outcome.output
        return decode(answer, outcome.output)[0]

    def call(self, shard, to, data, sender=None, value=0):
        simulator = CallSimulator(self.executors[shard], ShardReader(self.executors[shard]))
        return simulator.call("latest", CallRequest(sender or address(STRANGER), to, None, b"", big(value), data), lambda: None)

    def refusal(self, shard, method, *arguments, user=STRANGER, value=0):
        """Return the revert data of a call to Mover, or empty bytes if it succeeds."""
        outcome = self.call(shard, MOVER, MOVER_CONTRACT.encode_call(method, *arguments), address(user), value)
        return b"" if outcome.success else outcome.output

    def balance(self, shard, token, account):
        return self.ask(shard, token, "balanceOf(address)", account)

    def stage(self, shard, move):
        return stage_of(partial(self.executors[shard].engine.storage, self.state_root(shard)), move)

    def code(self, shard, account):
        return self.executors[shard].engine.code(self.state_root(shard), account)

    def state_root(self, shard):
        return ShardHeader.decode(self.executors[shard].latest.result.header).state_root

    def logs(self, transaction, name):
        """Return a transaction's logs of one Mover event."""
        return [log for log in transaction.logs if log.address == MOVER and log.topics[0] == MOVER_CONTRACT.topics[name]]
