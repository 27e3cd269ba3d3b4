import re
from itertools import chain, repeat
from typing import Any

import pytest
from eth_abi import decode
from eth_account import Account
from eth_account.typed_transactions import TypedTransaction
from hexbytes import HexBytes

from primitives.dev_accounts import FAUCET_ACCOUNT, TEST_ACCOUNTS
from primitives.errors import InvalidConfig, UserError
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client import tracker
from shardnet.client.api.reading import InvalidResult
from shardnet.client.hints import CommandTarget
from shardnet.client.rpc import CallRefused
from shardnet.client.sender import NotCompleted
from shardnet.client.tracker import ADVICE, TransactionRequest, TransactionTracker
from tests.shardnet import message_results as results
from tests.shardnet.cli.fake_rpc import FakeClient
from tests.shardnet.network_results import dropped_result
from tests.waiting import HANG_TIMEOUT_SECONDS

HASH, DELIVERED = "0x" + "aa" * 32, "0x" + "bb" * 32
REF = {"number": "0x7", "hash": "0x" + "cc" * 32}
RECEIPT = {"blockNumber": "0x5", "blockHash": HASH, "status": "0x1", "gasUsed": "0x5208"}
TO = TEST_ACCOUNTS[1].address.lower()


@pytest.fixture(autouse=True)
def _no_waiting(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tracker.time, "sleep", lambda seconds: None)


def wanted(**changes: Any) -> TransactionRequest:
    fields: dict[str, Any] = {
        "key": TEST_ACCOUNTS[0].key,
        "to": TO,
        "value": 5,
        "shard": 0,
        "to_shard": 0,
        "data": b"",
        "wait": "finalized",
    }
    return TransactionRequest(**(fields | changes))


def client(**answers: Any) -> FakeClient:
    usual = {
        "shard_getNetwork": lambda: {"shardCount": "0x2", "faucet": FAUCET_ACCOUNT.address},
        "eth_getBalance": lambda address, block: hex(10**24 if address == FAUCET_ACCOUNT.address else 10**18),
        "eth_chainId": lambda: hex(735_700),
        "eth_getCode": lambda *a: "0x60",
        "eth_getTransactionCount": lambda *a: "0x3",
        "eth_estimateGas": lambda call: "0x5208",
        "eth_getBlockByNumber": lambda *a: REF | {"baseFeePerGas": hex(7)},
        "eth_sendRawTransaction": lambda raw: HASH,
        "txpool_contentFrom": lambda sender: {"pending": {}, "queued": {}},
        "eth_getTransactionReceipt": lambda hash: RECEIPT | {"transactionHash": hash},
    }
    return FakeClient(usual | answers)


def sent(fake: FakeClient) -> tuple[dict[str, Any], str]:
    """Return the transaction that was sent, and its sender."""
    raw = next(str(arguments[0]) for method, arguments, _ in fake.asked if method == "eth_sendRawTransaction")
    return TypedTransaction.from_bytes(HexBytes(raw)).as_dict(), Account.recover_transaction(raw)


def names(fake: FakeClient, what: TransactionRequest) -> list[str]:
    return [step.name for step in TransactionTracker(fake, what, HANG_TIMEOUT_SECONDS).steps()]


def test_transaction_within_a_shard_is_tracked_until_finalized() -> None:
    fake = client()
    assert names(fake, wanted(data=b"\x01", shard=1, to_shard=1)) == ["sent", "included", "safe", "finalized"]
    fields, sender = sent(fake)
    assert sender == TEST_ACCOUNTS[0].address
    assert (fields["nonce"], fields["value"], fields["chainId"], bytes(fields["data"])) == (3, 5, 735_700, b"\x01")
    assert bytes(fields["to"]).hex() == TO[2:]
    assert {path for method, _, path in fake.asked if method.startswith("eth_")} == {"/shard/1"}


@pytest.mark.parametrize("wait", ["included", "safe"])
def test_tracking_stops_at_the_requested_stage(wait: str) -> None:
    assert names(client(), wanted(wait=wait))[-1] == wait
    fake = client(shard_getOutcome=lambda name, from_origin: None)
    *_, last, advice = TransactionTracker(fake, wanted(wait=wait, to_shard=1), HANG_TIMEOUT_SECONDS).steps()
    assert last.name == wait
    assert (advice.name, advice.sentence) == (ADVICE, "not delivered on shard 1 yet; --wait finalized follows a message to its end")


def test_cross_shard_transfer_reports_each_step_in_order() -> None:
    def crosslinked(**steps: Any) -> dict[str, Any]:
        return results.transaction(results.message(crosslink=results.crosslink(9), **steps))

    lives = chain(
        [None, results.transaction(), results.transaction(results.message())],
        repeat(crosslinked(), 2),
        repeat(crosslinked(bundle={"timestamp": "0x0", "timestampMs": "0x7"}), 2),
        repeat(crosslinked(delivery=results.delivery(transactionHash=DELIVERED, finalized=False)), 3),
        repeat(crosslinked(delivery=results.delivery(transactionHash=DELIVERED))),
    )
    fake = client(shard_getCrossShardTransaction=lambda hash: next(lives))
    steps = list(TransactionTracker(fake, wanted(to_shard=1), HANG_TIMEOUT_SECONDS).steps())
    assert [step.name for step in steps] == ["sent", "included", "safe", "crosslinked", "received", "credited", "finalized"]
    assert "beacon block 9" in steps[3].sentence
    assert steps[4].details == {"shard": 1, "time_ms": 7}
    assert DELIVERED in steps[5].sentence
    assert "shard 1 in block 6" in steps[5].sentence
    fields, _ = sent(fake)
    assert bytes(fields["to"]) == OUTBOX
    data = bytes(fields["data"])
    assert data[:4] == OUTBOX_CONTRACT.methods["transfer"][0]
    assert decode(("uint32", "address"), data[4:]) == (1, TO)


def test_invalid_status_of_a_message_is_reported_with_the_name_of_its_field() -> None:
    status = results.transaction(results.message(crosslink=results.crosslink(9), delivery=results.delivery(block=None)))
    with pytest.raises(InvalidResult, match=r"shard_getCrossShardTransaction .*receipts\[0\]\.delivery\.block"):
        names(client(shard_getCrossShardTransaction=lambda hash: status), wanted(to_shard=1))


def test_tracker_raises_not_completed_error_for_a_failed_transaction() -> None:
    fake = client(eth_getTransactionReceipt=lambda hash: {"blockNumber": "0x5", "blockHash": HASH, "status": "0x0", "gasUsed": "0x1"})
    with pytest.raises(NotCompleted, match="failed there"):
        names(fake, wanted())


def test_tracker_stops_waiting_for_a_dropped_transaction_and_reports_the_reason() -> None:
    drops = iter([None, {"message": 1}, dropped_result(message="the pool was full: send it again")])
    fake = client(eth_getTransactionReceipt=lambda hash: None, shard_getDroppedTransaction=lambda hash: next(drops))
    with pytest.raises(NotCompleted, match=f"^{HASH} was dropped because the pool was full: send it again$"):
        names(fake, wanted())


def test_text_from_a_node_cannot_control_the_terminal() -> None:
    text = "é\x1b[2J\r\n\x9b\u202e."
    fake = client(eth_getTransactionReceipt=lambda hash: None, shard_getDroppedTransaction=lambda hash: dropped_result(message=text))
    with pytest.raises(NotCompleted) as dropped:
        names(fake, wanted())
    refused = CallRefused("eth_estimateGas", 3, text)
    for shown in (str(dropped.value), str(refused), refused.message):
        assert "é [2J    ." in shown


@pytest.mark.parametrize(("code", "requests"), [(-32601, 1), (-32005, 3)], ids=["unknown method", "busy"])
def test_tracker_keeps_waiting_if_the_node_refuses_queries_about_dropped_transactions(code: int, requests: int) -> None:
    def refuse(hash: str) -> None:
        raise CallRefused("shard_getDroppedTransaction", code, "no")

    receipts = iter([None, None, None, client().answers["eth_getTransactionReceipt"](HASH)])
    fake = client(eth_getTransactionReceipt=lambda hash: next(receipts), shard_getDroppedTransaction=refuse)
    assert names(fake, wanted(wait="included")) == ["sent", "included"]
    assert [method for method, _, _ in fake.asked].count("shard_getDroppedTransaction") == requests


def test_tracking_times_out_if_the_transaction_is_never_mined() -> None:
    with pytest.raises(NotCompleted, match=r"in no block of shard 0 after 0 s"):
        list(TransactionTracker(client(eth_getTransactionReceipt=lambda hash: None), wanted(), 0.0).steps())


@pytest.mark.parametrize(("value", "needed"), [(2 * 10**18, "2"), (10**18, "1.000021000000294")], ids=["the value", "the fee"])
def test_insufficient_funds_error_shows_coins_and_suggests_the_faucet(value: int, needed: str) -> None:
    fake = client()
    with pytest.raises(UserError) as refused:
        names(fake, wanted(value=value, shard=1, to_shard=1))
    account = TEST_ACCOUNTS[0].address
    assert f"account {account} has 1 coin on shard 1 and needs at least {needed}: send less, or get 100 more with" in str(refused.value)
    assert f"faucet {account} --shard 1" in str(refused.value)
    assert "eth_sendRawTransaction" not in {method for method, _, _ in fake.asked}


@pytest.mark.parametrize("faucet", [None, TO], ids=["off", "empty"])
@pytest.mark.parametrize(("balance", "start"), [("0x0", ""), ("0x1", "send less, or ")])
def test_faucet_is_not_suggested_if_it_cannot_pay(faucet: str | None, balance: str, start: str) -> None:
    fake = client(shard_getNetwork=lambda: {"shardCount": "0x2", "faucet": faucet}, eth_getBalance=lambda *a: balance)
    with pytest.raises(UserError, match=f": {start}use a funded account, or request coins from the network's operator$"):
        names(fake, wanted(key="0x" + "17" * 32))


def test_faucet_is_not_suggested_if_the_shortfall_exceeds_its_grant() -> None:
    with pytest.raises(UserError, match=r"needs at least 102: send less$"):
        names(client(), wanted(value=102 * 10**18))


def test_insufficient_funds_error_on_a_rollup_names_the_rollup() -> None:
    with pytest.raises(UserError, match=r"has 1 coin on the rollup and needs at least 2: send less$"):
        names(client(), wanted(value=2 * 10**18, shard=1, to_shard=1, chain="the rollup"))


def test_transfer_to_a_nonexistent_shard_is_not_sent() -> None:
    fake = client()
    with pytest.raises(InvalidConfig, match="option --to-shard: there is no shard 2"):
        names(fake, wanted(to_shard=2))
    assert not [method for method, _, _ in fake.asked if method == "eth_sendRawTransaction"]


def pooled(nonce: int, fee: int, tip: int = 0) -> dict[str, Any]:
    return {"pending": {str(nonce): {"gasPrice": hex(fee), "maxFeePerGas": hex(fee), "maxPriorityFeePerGas": hex(tip)}}, "queued": {}}


EMPTY: dict[str, Any] = {"pending": {}, "queued": {}}


@pytest.mark.parametrize(
    ("due", "pool", "told"),
    [
        (1, pooled(1, fee=6), r"it waits behind nonce 1, which offers 6 wei a gas, less than the base fee of 7 wei: .* --nonce 1 puts an"),
        (3, pooled(3, fee=6), r"it offers 6 wei a gas, less than the base fee of 7 wei: .*--from 0 --to 0x\w{40} --shard 0 --nonce 3"),
        (1, pooled(2, fee=6), r"it waits for nonce 1, which the node does not have: .*send --from 0 .* --nonce 1 fills"),
    ],
)
def test_tracker_explains_why_a_transaction_is_stuck_while_waiting_and_on_timeout(due: int, pool: dict[str, Any], told: str) -> None:
    fake = client(
        eth_getTransactionReceipt=lambda hash: None,
        txpool_contentFrom=lambda sender: pool,
        eth_getTransactionCount=lambda account, tag: hex(3 if tag == "pending" else due),
    )
    steps = TransactionTracker(fake, wanted(), 0.0).steps()
    assert next(steps).name == "sent"
    blocked = next(steps)
    assert blocked.name == "waits"
    assert re.match(told, blocked.sentence)
    with pytest.raises(NotCompleted, match="after 0 s: " + told):
        next(steps)


@pytest.mark.parametrize(("due", "pool"), [(1, pooled(1, fee=7)), (3, EMPTY), (4, EMPTY)], ids=["it pays", "gone", "in a block"])
def test_timeout_without_a_known_cause_suggests_checking_the_chains(due: int, pool: dict[str, Any]) -> None:
    fake = client(
        eth_getTransactionReceipt=lambda hash: None,
        txpool_contentFrom=lambda sender: pool,
        eth_getTransactionCount=lambda account, tag: hex(3 if tag == "pending" else due),
    )
    with pytest.raises(NotCompleted, match="shows whether the chains grow"):
        list(TransactionTracker(fake, wanted(), 0.0).steps())


def test_reusing_the_nonce_of_a_pooled_transaction_raises_the_fees_enough_to_replace_it() -> None:
    fee = 10**12
    fake = client(txpool_contentFrom=lambda sender: pooled(9, fee=fee, tip=fee))
    names(fake, wanted(nonce=9))
    fields, _ = sent(fake)
    assert fields["nonce"] == 9
    assert fields["maxFeePerGas"] >= fields["maxPriorityFeePerGas"] > fee * 11 // 10


def refuse(call: Any) -> Any:
    raise CallRefused("eth_estimateGas", 3, "execution reverted")


@pytest.mark.parametrize(
    ("changes", "advice"),
    [
        ({}, f"{TO} on shard 0 .* it is a contract, so name the function to call, and"),
        ({"data": b"\x01"}, f"{TO} on shard 0 .* the contract refused the call, so check that reason, the arguments and --value"),
        ({"to": "0x" + OUTBOX.hex()}, "name their receiver with --to and the shard with --to-shard"),
        ({"to_shard": 1}, "the Outbox contract on shard 0 .* try again later"),
    ],
)
def test_transaction_whose_estimate_fails_is_not_sent(changes: dict[str, Any], advice: str) -> None:
    fake = client(eth_estimateGas=refuse)
    with pytest.raises(NotCompleted, match=advice):
        names(fake, wanted(**changes))
    assert "eth_sendRawTransaction" not in {method for method, _, _ in fake.asked}


def test_suggested_faucet_command_uses_the_same_rpc_url() -> None:
    fake = client()
    fake.place = CommandTarget(url="http://10.0.0.1:9545")
    with pytest.raises(UserError, match=r"faucet 0x\w{40} --shard 0 --rpc http://10.0.0.1:9545$"):
        names(fake, wanted(value=2 * 10**18))
