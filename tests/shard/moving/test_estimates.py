"""Under Amsterdam, Mover's `open` needs far more gas than it uses, because it must offer each hook its whole allowance."""

from primitives.parameters import Parameters
from primitives.prices import AMSTERDAM_PRICES
from shard.contracts import MOVER, MOVER_CONTRACT
from shard.executor.queries.call_simulation import CallSimulator
from shard.executor.queries.reads import ShardReader
from shard.results import CopyState
from shard.views import CallRequest, big
from tests.shard.executor.support import address
from tests.shard.moving.support import KEEPER, SHOP, STRANGER, Shards, created_by
from tests.simulation import receipt_world


def test_estimate_of_opening_a_moved_contract_suffices(monkeypatch):
    changes = {"rules_version": 3, "rules_draft": 0, "osaka_time": 0, "amsterdam_time": 0}
    monkeypatch.setattr(receipt_world, "PARAMETERS", Parameters(**receipt_world.PARAMETERS.model_dump() | changes))
    shards = Shards("fast")
    shop = shards.act(0, KEEPER, None, bytes.fromhex(SHOP["bytecode"][2:]), gas=20_000_000).contract_address
    move = shards.send_away([shop], [created_by(0)])
    shards.travel()
    shards.wait(1, 1)
    assert shards.copy_storage(1) == [CopyState.DONE]
    executor, opening = shards.executors[1], MOVER_CONTRACT.encode_call("open", move)
    request = CallRequest(address(STRANGER), MOVER, None, big(0), big(0), opening)
    gas = CallSimulator(executor, ShardReader(executor)).estimate_gas("latest", request, lambda: None).gas
    opened = shards.act(1, STRANGER, MOVER, opening, gas=gas)
    assert opened.status == 1
    assert opened.gas_used < AMSTERDAM_PRICES.move_hook < gas < 2 * AMSTERDAM_PRICES.move_hook
