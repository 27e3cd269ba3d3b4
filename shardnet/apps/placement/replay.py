"""Implements `shardnet placement simulate`: replays a network's recorded load with contracts on other shards."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import msgspec

from primitives.errors import UserError
from primitives.rules import BLOCK_RULES, NEWEST, BlockRules
from shard.placement.names import address_of, name_of
from shard.placement.prices import Limits
from shard.placement.record import BlockLoad, Run
from shard.placement.replay import Outcome, RecordedLoad, join_blocks, replay
from shardnet.client.api.beacon import get_head
from shardnet.client.api.parameters import get_parameters
from shardnet.client.api.placement import get_recorded_load, locate
from shardnet.client.api.reading import invalid_result
from shardnet.client.rpc import Client, ShardClient

SHARED_MAX = 64
"""When looking for contracts that are deployed on every shard, we check only this many of the most-called contracts."""
_METHOD = "shard_getRecordedLoad"


@dataclass(frozen=True, slots=True)
class ReplayResult:
    """The result of replaying recorded transactions twice: with contracts on their current shards, and on the proposed ones."""

    recorded: RecordedLoad
    now: Outcome
    moved: Outcome

    def as_json(self) -> dict[str, object]:
        return {
            "blocks": sum(self.recorded.blocks),
            "transactions": self.recorded.total,
            "leftOut": self.recorded.left_out,
            "now": _as_json(self.now),
            "moved": _as_json(self.moved),
        }


def _as_json(outcome: Outcome) -> dict[str, object]:
    return {
        "crossing": outcome.crossing,
        "split": outcome.split,
        "fullBlocks": round(outcome.blocks, 3),
        "shards": [
            {"gas": gas, "fullest": {"limit": full.limit, "gas": round(full.used), "max": full.most}}
            for gas, full in zip(outcome.gas, outcome.fullest, strict=True)
        ],
    }


def replay_moves(client: Client, moves: Sequence[tuple[str, int]], epochs: int) -> ReplayResult:
    """Simulate recent load with each contract in `moves` on its new shard. Raise `UserError` for a bad move or if there is no load."""
    parameters = get_parameters(client)
    epoch = get_head(client).epoch
    shards = int(parameters.shard_count)
    gas = int(parameters.gas_limit)
    at_genesis = parameters.rules_version
    rules = _rules(parameters.active_version.rules if parameters.active_version else at_genesis)
    limits = Limits(gas, gas * parameters.inbound_gas_share_percent // 100, int(parameters.inbound_call_gas_max), rules)
    places = {}
    for contract, target in moves:
        places.update(_place(client, contract, target, shards))
    first = (epoch - epochs + 1) * parameters.epoch_length
    blocks = {shard: [each for each in _read(client, shard, at_genesis) if each[0].beacon_height >= first] for shard in range(shards)}
    recorded = join_blocks(blocks, shards)
    if not recorded.total:
        raise UserError("the selected epochs have no transactions to replay: send some first, or increase --epochs")
    everywhere = _shared(client, recorded, shards)
    return ReplayResult(recorded, replay(recorded, {}, limits, everywhere), replay(recorded, places, limits, everywhere))


def _place(client: Client, contract: str, target: int, shards: int) -> dict[bytes, int]:
    if target >= shards:
        raise UserError(f"there is no shard {target}: this network has shards 0 to {shards - 1}")
    locations = locate(client, contract)
    found = [home for home in locations if home.to_block is None]
    homes = [home.shard for home in found]
    if locations and not homes:
        raise UserError(f"{contract} is moving between two shards: wait until the move ends")
    if not homes:
        raise UserError(f"{contract} is not a contract on any shard: check the address")
    if len(homes) == shards > 1 and len({home.code_hash for home in found}) == 1:
        raise UserError(f"{contract} is on every shard already, so there is nothing to move: choose another contract")
    if homes == [target]:
        raise UserError(f"{contract} is on shard {target} already: name another shard")
    return {name_of(home, bytes.fromhex(contract[2:])): target for home in homes if home != target}


def _rules(version: int) -> BlockRules:
    """Return the rules for a protocol version. For a version that this release does not know, return the newest."""
    return BLOCK_RULES.get(version, BLOCK_RULES[NEWEST])


def _read(client: Client, shard: int, at_genesis: int) -> Iterator[tuple[BlockLoad, BlockRules]]:
    """Yield a shard's recorded blocks with their rules. `at_genesis` is the rules version of the blocks that name none."""
    rpc = ShardClient(client, shard)
    following: int | None = 0
    while following is not None:
        page = get_recorded_load(rpc, following)
        for block in page.blocks:
            deployments = tuple(int(index) for index in block.deployments or ())
            load = msgspec.structs.replace(_decode(block.load), deployments=deployments)
            yield load, _rules(block.rules or at_genesis)
        if page.next is not None and page.next <= following:
            raise invalid_result(_METHOD, ValueError(f"the page after block {following} starts at block {page.next}"))
        following = page.next


def _decode(encoded: str) -> BlockLoad:
    try:
        load = msgspec.msgpack.decode(bytes.fromhex(encoded[2:]), type=BlockLoad)
    except (ValueError, msgspec.DecodeError, RecursionError) as error:
        raise invalid_result(_METHOD, error) from error
    if not all(0 <= index < len(load.addresses) for run in load.runs for index in _address_indices(run)):
        raise invalid_result(_METHOD, ValueError("a transaction refers to an address that its block does not list"))
    return load


def _address_indices(run: Run) -> Iterator[int]:
    yield from (run.sender, run.contract)
    for caller, callee, _, _ in run.calls:
        yield from (caller, callee)
    for _, _, _, sender, receiver, _ in run.sent:
        yield from (sender, receiver)


def _shared(client: Client, recorded: RecordedLoad, shards: int) -> frozenset[bytes]:
    """Return the addresses of frequently called contracts that are on every shard. Their code may differ in immutables, but not in size."""
    called: dict[bytes, int] = {}
    for _, _, calls, _ in recorded.transactions:
        for _, contract, count, _ in calls:
            called[address_of(contract)] = called.get(address_of(contract), 0) + count
    busiest = sorted(called, key=lambda address: (-called[address], address))[:SHARED_MAX]
    requests = [("eth_getCode", ("0x" + address.hex(), "latest")) for address in busiest]
    if not requests or shards == 1:
        return frozenset()
    codes = [client.batch(requests, f"/shard/{shard}") for shard in range(shards)]
    sizes = [{len(code) for code in found} for found in zip(*codes, strict=True)]
    return frozenset(address for address, found in zip(busiest, sizes, strict=True) if len(found) == 1 and found != {len("0x")})
