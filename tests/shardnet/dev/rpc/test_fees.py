"""Suggested tips beside deliveries, and the fees of messages after the destination's base fee has changed."""

import json
from contextlib import closing
from typing import Any

import pytest

from node.rpc.methods.eth.execution import BACKLOG_TRANSACTIONS_MIN
from primitives.dev_accounts import TEST_ACCOUNTS
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.apps.placement.apply import ContractMove
from shardnet.apps.scenarios.stage import Stage
from tests.shardnet.apps.placement.test_dependencies import OWNED, deploy
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import RECEIVER, SENDER, Dev
from tests.waiting import HANG_TIMEOUT_SECONDS

GWEI = 10**9
TO = "0x" + RECEIVER.hex()
GAS = 100_000
Captured = pytest.CaptureFixture[str]


def pay_tip(dev: Dev, tip: int) -> None:
    """Send a transaction with this tip on shard 1."""
    dev("eth_sendTransaction", {"from": SENDER, "to": TO, "maxPriorityFeePerGas": hex(tip)}, shard=1)


def suggested_tips(dev: Dev) -> set[int]:
    """Return the tips that the methods of shard 1 suggest or fill in."""
    base_fee = int(dev("eth_baseFee", shard=1), 16)
    call = {"from": SENDER, "to": TO}
    return {
        int(dev("eth_maxPriorityFeePerGas", shard=1), 16),
        int(dev("eth_gasPrice", shard=1), 16) - base_fee,
        int(dev("eth_fillTransaction", call, shard=1)["tx"]["maxPriorityFeePerGas"], 16),
        int(dev("eth_fillTransaction", call | {"type": "0x0"}, shard=1)["tx"]["gasPrice"], 16) - base_fee,
    }


@pytest.mark.parametrize(("paid", "suggested"), [(None, GWEI), (7 * GWEI, GWEI), (GWEI // 2, GWEI // 2), (0, 0)])
def test_deliveries_do_not_change_the_suggested_tip(dev: Dev, paid: int | None, suggested: int) -> None:
    if paid is not None:
        pay_tip(dev, paid)
    assert suggested_tips(dev) == {suggested}
    before = dev.balance(RECEIVER, 1)
    dev.send_across()
    dev.send_across()
    dev("eth_sendTransaction", {"from": SENDER} | built_call(dev))
    assert dev.balance(RECEIVER, 1) == before + 2
    assert suggested_tips(dev) == {suggested}


def test_fee_history_has_the_tips_of_signed_transactions_only(dev: Dev) -> None:
    dev.send_across()
    alone = dev("eth_feeHistory", 1, "latest", [0, 100], shard=1)
    assert alone["gasUsedRatio"][0] > 0
    assert alone["reward"] == [["0x0", "0x0"]]
    dev("dev_setAutomine", False)
    for _ in range(3):
        dev.send_across()
    dev("evm_mine")
    pay_tip(dev, 7 * GWEI)
    dev("evm_mine", shard=1)
    assert len(dev("eth_getBlockByNumber", "latest", False, shard=1)["transactions"]) == 4
    assert dev("eth_feeHistory", 1, "latest", [0, 100], shard=1)["reward"] == [[hex(7 * GWEI)] * 2]


def test_suggested_tip_follows_full_blocks(dev: Dev) -> None:
    dev("dev_setBlockGasLimit", hex(25_000), shard=1)
    pay_tip(dev, 7 * GWEI)
    assert suggested_tips(dev) == {7 * GWEI}


def test_suggested_tip_follows_blocks_with_spare_gas_while_transactions_pile_up(dev: Dev) -> None:
    pay_tip(dev, 7 * GWEI)
    dev("dev_setAutomine", False)
    transfer = {"from": SENDER, "to": TO, "gas": hex(21_000)}
    dev.client.batch([("eth_sendTransaction", (transfer,))] * BACKLOG_TRANSACTIONS_MIN, "/shard/1")
    assert dev("eth_maxPriorityFeePerGas", shard=1) == hex(7 * GWEI)


def built_call(dev: Dev, *callback_gas: str) -> dict[str, str]:
    """Return a transaction of shard 0 that calls `TO` on shard 1."""
    built = dev("shard_buildCall", "0x0", "0x1", TO, "0x0", "0x01", hex(GAS), SENDER, *callback_gas)
    return {name: built[name] for name in ("to", "data", "value")}


def set_base_fee(dev: Dev, base_fee: int) -> None:
    """Change the base fee of shard 1. Shard 0 mines no block, so its `latest` state keeps the old fee."""
    height = dev("eth_blockNumber")
    dev("anvil_setNextBlockBaseFeePerGas", hex(base_fee), shard=1)
    pay_tip(dev, GWEI)
    assert dev("eth_blockNumber") == height


def command(dev: Dev, capsys: Captured, *arguments: object) -> list[Any]:
    """Run a command that must succeed, and return its lines of JSON."""
    code = run(*arguments, "--from", 0, "--rpc", dev.url, "--json")
    output = capsys.readouterr()
    assert code == 0, output
    return [json.loads(line) for line in output.out.splitlines()]


@pytest.mark.parametrize("options", [(), ("--callback-gas", GAS)])
def test_send_pays_the_risen_base_fee_of_the_destination(dev: Dev, capsys: Captured, options: tuple[object, ...]) -> None:
    set_base_fee(dev, 100 * GWEI)
    command(dev, capsys, "send", "--to", TO, "--to-shard", 1, "--value", "0.5", "--gas", GAS, *options)
    assert dev.balance(RECEIVER, 1) == 10**18 // 2


def test_token_send_pays_the_risen_base_fee_of_the_destination(dev: Dev, capsys: Captured) -> None:
    token = command(dev, capsys, "token", "deploy")[-1]["address"]
    set_base_fee(dev, 1000 * GWEI)
    command(dev, capsys, "token", "send", token, "--to", TO, "--to-shard", 1, "--amount", 3)
    balance_of = {"to": token, "data": "0x70a08231" + RECEIVER.hex().zfill(64)}
    assert int(dev("eth_call", balance_of, "latest", shard=1), 16) == 3 * 10**18


@pytest.mark.parametrize("callback_gas", [(), (hex(GAS),)])
def test_built_call_pays_the_risen_base_fee_of_the_destination(dev: Dev, callback_gas: tuple[str, ...]) -> None:
    set_base_fee(dev, 100 * GWEI)
    sent = dev("eth_sendTransaction", {"from": SENDER} | built_call(dev, *callback_gas))
    assert dev("eth_getTransactionReceipt", sent)["status"] == "0x1"


@pytest.mark.parametrize("callback_gas", [(), (hex(GAS),)])
@pytest.mark.parametrize("own_fee", [GWEI // 100, 1000 * GWEI])
@pytest.mark.parametrize(("old_fee", "new_fee"), [(100 * GWEI, GWEI), (GWEI, 100 * GWEI)])
def test_built_quote_is_the_higher_of_the_latest_and_the_next_block(
    dev: Dev, old_fee: int, new_fee: int, own_fee: int, callback_gas: tuple[str, ...]
) -> None:
    set_base_fee(dev, old_fee)
    dev("beacon_getHead")
    dev("anvil_setNextBlockBaseFeePerGas", hex(500 * GWEI))
    dev("evm_mine")
    set_base_fee(dev, new_fee)
    dev("anvil_setNextBlockBaseFeePerGas", hex(own_fee))
    built = dev("shard_buildCall", "0x0", "0x1", TO, "0x0", "0x01", hex(GAS), SENDER, *callback_gas)
    data = OUTBOX_CONTRACT.encode_call("quoteWithCallback", 1, GAS, GAS if callback_gas else 0)
    query = {"from": SENDER, "to": built["to"], "data": "0x" + data.hex()}
    quote, fee = int(built["quote"], 16), int(built["fee"], 16)
    assert quote == max(int(dev("eth_call", query, tag), 16) for tag in ("latest", "pending"))
    assert fee >= quote if callback_gas else fee == quote * 5 // 4
    for tag in ("latest", "pending"):
        assert dev("eth_estimateGas", {"from": SENDER, "to": built["to"], "data": built["data"], "value": built["quote"]}, tag)


@pytest.mark.long
@pytest.mark.parametrize(("old_fee", "new_fee"), [(1000 * GWEI, GWEI), (GWEI, 1000 * GWEI)])
def test_follow_of_a_move_passes_in_the_latest_and_the_next_block(dev: Dev, capsys: Captured, old_fee: int, new_fee: int) -> None:
    token = command(dev, capsys, "token", "deploy")[-1]["address"]
    contract = deploy(dev, OWNED)
    command(dev, capsys, "send", token, "transfer(address,uint256)", contract, 3)
    steps = ContractMove(dev.client, TEST_ACCOUNTS[0].key, HANG_TIMEOUT_SECONDS).steps([contract], 1, [token])
    with closing(steps):
        move_id = next(step.details["id"] for step in steps if step.name == "left")
    set_base_fee(dev, old_fee)
    dev("beacon_getHead")
    dev("evm_mine")
    set_base_fee(dev, new_fee)
    dev("beacon_getHead")
    (follow,) = dev("shard_getMove", move_id)["next"]
    assert follow["step"] == "follow"
    for tag in ("latest", "pending"):
        assert dev("eth_estimateGas", {"from": SENDER} | {name: follow[name] for name in ("to", "data", "value")}, tag)


@pytest.mark.long
def test_scenario_pays_the_risen_base_fee_of_the_destination(dev: Dev, capsys: Captured, monkeypatch: pytest.MonkeyPatch) -> None:
    cross = Stage.cross

    def cross_after_a_rise(stage: Stage, *arguments: Any) -> None:
        monkeypatch.setattr(Stage, "cross", cross)
        set_base_fee(dev, 20 * GWEI)
        dev("beacon_getHead")
        cross(stage, *arguments)

    monkeypatch.setattr(Stage, "cross", cross_after_a_rise)
    command(dev, capsys, "scenario", "run", "art")
    assert Stage.cross is cross


@pytest.mark.parametrize("is_crosslinked", [False, True])
def test_quote_at_pending_suffices_without_a_margin(dev: Dev, is_crosslinked: bool) -> None:
    set_base_fee(dev, 100 * GWEI)
    if is_crosslinked:
        dev("beacon_getHead")
    outbox = {"from": SENDER, "to": "0x" + OUTBOX.hex()}
    quote = int(dev("eth_call", outbox | {"data": "0x" + OUTBOX_CONTRACT.encode_call("quote", 1, GAS).hex()}, "pending"), 16)
    data = OUTBOX_CONTRACT.encode_call("send", 1, TO, 0, GAS, SENDER, b"")
    sent = dev("eth_sendTransaction", outbox | {"data": "0x" + data.hex(), "value": hex(quote)})
    assert dev("eth_getTransactionReceipt", sent)["status"] == "0x1"


def test_only_the_margin_is_added_after_a_base_fee_has_fallen(dev: Dev, capsys: Captured) -> None:
    """Under rules without `callWithCallback`, the callee would get the excess of an outdated quote."""
    set_base_fee(dev, 100 * GWEI)
    dev("beacon_getHead")  # `dev` crosslinks on demand.
    dev("evm_mine")
    set_base_fee(dev, GWEI)
    dev("beacon_getHead")
    query = {"to": "0x" + OUTBOX.hex(), "data": "0x" + OUTBOX_CONTRACT.encode_call("quoteWithCallback", 1, GAS, GAS).hex()}
    old, new = (int(dev("eth_call", query, tag), 16) for tag in ("latest", "pending"))
    assert old > 10 * new
    # Only `shard_buildCall` also covers the old quote, because its client may estimate at `latest`.
    assert dev("eth_estimateGas", built_call(dev, hex(GAS)) | {"from": SENDER}, "latest")
    steps = command(dev, capsys, "send", "--to", TO, "--to-shard", 1, "--gas", GAS, "--callback-gas", GAS)
    sent = next(step["hash"] for step in steps if step["step"] == "sent")
    assert int(dev("eth_getTransactionByHash", sent)["value"], 16) == new * 5 // 4
