"""Cross-shard calls from the command line: the transaction, its progress output, and the checks before sending."""

from pathlib import Path
from typing import Any

import pytest
from eth_abi import decode
from eth_utils import to_checksum_address

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.contracts import CLOSED, OUTBOX, OUTBOX_CONTRACT, RETURN_CLOSED
from shardnet.client import tracker
from shardnet.client.outbox import Call
from shardnet.client.rpc import CallRefused
from shardnet.client.sender import NotCompleted
from shardnet.client.tracker import TransactionTracker
from tests.shardnet import message_results as results
from tests.shardnet.beacon_results import parameters_result
from tests.shardnet.cli.fake_rpc import FakeClient
from tests.shardnet.cli.test_commands import Captured, run
from tests.shardnet.client.test_tracker import DELIVERED, HASH, TO, client, names, sent, wanted

ME = TEST_ACCOUNTS[0].address.lower()
GAS, QUOTE, COIN = 200_000, 400_000 * 10**9, 10**18
LIMITS = 500 | 200_000 << 64 | 4096 << 128 | 1_000_000 << 192
REFUND_ID, REFUNDED = "0x" + "ee" * 32, "0x" + "ef" * 32


@pytest.fixture(autouse=True)
def _no_waiting(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tracker.time, "sleep", lambda seconds: None)


def life(kind: str, status: str, name: str, amount: int = 5, **more: Any) -> dict[str, Any]:
    delivery = results.delivery(transactionHash=name, status=status)
    return results.transaction(
        results.message(kind=kind, amount=hex(amount), to=ME, crosslink=results.crosslink(9), delivery=delivery, **more)
    )


def calling(lives: dict[str, Any], limits: int = LIMITS, terms: int = 10**9, **parameters: str) -> FakeClient:
    def storage(account: str, slot: str, block: str) -> str:
        return hex(limits if int(slot, 16) == OUTBOX_CONTRACT.slots["limits"] else terms)

    def receipt(name: str) -> dict[str, Any]:
        found = {"blockNumber": "0x5", "blockHash": HASH, "status": "0x1", "gasUsed": "0x5208", "effectiveGasPrice": hex(10**9)}
        return found | {"transactionHash": name, "logs": []}

    def outcome(id: str, from_origin: bool) -> dict[str, Any]:
        """Return the call, a message that the callee has sent itself, and the reply if there is one."""
        call = lives[HASH]["receipts"][0] | {"parent": None}
        replies = [call | {"id": REFUND_ID, "parent": id, "sender": "0x" + OUTBOX.hex()}] if REFUND_ID in lives else []
        return results.outcome(call, call | {"id": "0x" + "0d" * 32, "parent": id}, *replies)

    return client(
        eth_getStorageAt=storage,
        eth_call=lambda call, block: hex(QUOTE),
        eth_getTransactionReceipt=receipt,
        shard_getCrossShardTransaction=lives.get,
        shard_getOutcome=outcome,
        beacon_getParameters=lambda: parameters_result(**parameters),
    )


def call(gas: int = GAS, data: bytes = b"\x01\x02", refund_to: str = ME, callback_gas: int | None = None) -> Any:
    return wanted(to_shard=1, value=7, call=Call(gas, refund_to, data, callback_gas))


def test_cross_shard_call_attaches_twice_the_quoted_fee_and_reports_success() -> None:
    fake = calling({HASH: life("0x2", "0x1", DELIVERED)})
    steps = list(TransactionTracker(fake, call(), 60.0).steps())
    assert [step.name for step in steps] == ["sent", "included", "safe", "crosslinked", "called", "finalized"]
    assert steps[4].sentence == f"the call succeeded on shard 1 in block 6, 21000 gas for 0.000021 coins: {DELIVERED}"
    assert steps[4].details["gas_used"] == 21_000
    fields, sender = sent(fake)
    assert sender.lower() == ME
    assert (bytes(fields["to"]), fields["value"]) == (OUTBOX, 7 + 2 * QUOTE)
    selector, kinds = OUTBOX_CONTRACT.methods["send"]
    data = bytes(fields["data"])
    assert data[:4] == selector
    assert decode(kinds, data[4:]) == (1, TO, 7, GAS, ME, b"\x01\x02")
    quoted = next(arguments[0] for method, arguments, _ in fake.asked if method == "eth_call")
    assert quoted == {"to": "0x" + OUTBOX.hex(), "data": "0x" + OUTBOX_CONTRACT.encode_call("quote", 1, GAS).hex()}


def test_fee_that_rises_after_its_quote_gets_the_advice_to_repeat_the_command() -> None:
    def refuse(_: Any) -> Any:
        output = keccak256(b"FeeShort(uint256)")[:4] + (3 * QUOTE).to_bytes(32, "big")
        raise CallRefused("eth_estimateGas", 3, "execution reverted", "0x" + output.hex())

    fake = calling({})
    fake.answers["eth_estimateGas"] = refuse
    with pytest.raises(NotCompleted, match=r"FeeShort.*has risen since it was quoted, so run the command again$"):
        list(TransactionTracker(fake, call(), 60.0).steps())


def test_call_to_an_account_without_code_warns_that_nothing_ran() -> None:
    transaction = life("0x2", "0x1", DELIVERED)
    transaction["receipts"][0]["delivery"]["noCode"] = True
    fake = calling({HASH: transaction})
    steps = list(TransactionTracker(fake, call(), 60.0).steps())
    told = f"the call ran nothing (no code at {to_checksum_address(ME)}) on shard 1 in block 6, 21000 gas for 0.000021 coins: {DELIVERED}"
    assert (steps[4].name, steps[4].sentence) == ("called", told)


def test_failed_call_is_tracked_until_its_refund_arrives() -> None:
    fake = calling({HASH: life("0x2", "0x0", DELIVERED), REFUND_ID: life("0x0", "0x1", REFUNDED, COIN * 3 // 2)})
    steps, sentences = TransactionTracker(fake, call(), 60.0).steps(), []
    with pytest.raises(NotCompleted) as failed:
        sentences.extend(step.sentence for step in steps)
    assert str(failed.value) == f"the call failed on shard 1: 1.5 coins returned to {to_checksum_address(ME)} on shard 0"
    assert sentences[3:] == [
        "crosslinked by beacon block 9",
        f"the call failed on shard 1 in block 6, 21000 gas for 0.000021 coins: {DELIVERED}",
        "crosslinked by beacon block 9",
        f"credited on shard 0 in block 6: {REFUNDED}",
        "block 6 of shard 0 is recorded in a final beacon block",
    ]


def test_call_with_a_callback_is_tracked_until_the_callback_runs() -> None:
    lives = {HASH: life("0x3", "0x1", DELIVERED), REFUND_ID: life("0x4", "0x1", REFUNDED)}
    fake = calling(lives)
    steps = list(TransactionTracker(fake, call(callback_gas=50_000), 60.0).steps())
    assert [step.name for step in steps] == [
        "sent",
        "included",
        "safe",
        "crosslinked",
        "called",
        "finalized",
        "crosslinked",
        "callback",
        "finalized",
    ]
    assert steps[7].sentence == f"the callback succeeded on shard 0 in block 6, 21000 gas for 0.000021 coins: {REFUNDED}"
    fields, _ = sent(fake)
    assert (bytes(fields["to"]), fields["value"]) == (OUTBOX, 7 + QUOTE * 5 // 4)
    selector, kinds = OUTBOX_CONTRACT.methods["sendWithCallback"]
    data = bytes(fields["data"])
    assert data[:4] == selector
    assert decode(kinds, data[4:]) == (1, TO, GAS, 50_000, ME, b"\x01\x02")
    quoted = next(arguments[0] for method, arguments, _ in fake.asked if method == "eth_call")
    assert quoted["data"] == "0x" + OUTBOX_CONTRACT.encode_call("quoteWithCallback", 1, GAS, 50_000).hex()


def test_under_rules_version_2_call_with_callback_takes_the_amount_as_an_argument() -> None:
    fake = calling({HASH: life("0x3", "0x1", DELIVERED), REFUND_ID: life("0x4", "0x1", REFUNDED)}, rulesVersion="0x2")
    assert list(TransactionTracker(fake, call(callback_gas=50_000), 60.0).steps())
    selector, kinds = OUTBOX_CONTRACT.methods["callWithCallback"]
    data = bytes(sent(fake)[0]["data"])
    assert data[:4] == selector
    assert decode(kinds, data[4:]) == (1, TO, 7, GAS, 50_000, ME, b"\x01\x02")


def test_failed_callback_is_reported_as_an_error() -> None:
    lives = {HASH: life("0x3", "0x1", DELIVERED), REFUND_ID: life("0x4", "0x0", REFUNDED)}
    steps, told = TransactionTracker(calling(lives), call(callback_gas=50_000), 60.0).steps(), []
    with pytest.raises(NotCompleted, match=r"^the call succeeded on shard 1, but its callback failed on shard 0$"):
        told.extend(step.name for step in steps)
    assert told[-2:] == ["callback failed", "finalized"]


def test_failed_call_with_a_callback_reports_the_refund_recipient() -> None:
    lives = {HASH: life("0x3", "0x0", DELIVERED), REFUND_ID: life("0x4", "0x1", REFUNDED, COIN, refundTo="0x" + "77" * 20)}
    steps, told = TransactionTracker(calling(lives), call(callback_gas=50_000), 60.0).steps(), []
    with pytest.raises(NotCompleted) as failed:
        told.extend(step.name for step in steps)
    assert str(failed.value) == f"the call failed on shard 1: 1 coin returned to 0x{'77' * 20} on shard 0"
    assert told[4:] == ["failed", "crosslinked", "callback", "finalized"]


def test_error_for_a_failed_call_explains_why_nothing_is_refunded() -> None:
    with pytest.raises(NotCompleted, match="it carried no coins and used up its whole fee"):
        names(calling({HASH: life("0x1", "0x0", DELIVERED)}), call())


@pytest.mark.parametrize(
    ("asked", "changes", "words"),
    [
        (call(gas=21_079), {}, "option --gas: 21079 is out of range: give this call 21080 to 1000000 gas"),
        (call(gas=1_000_001), {}, "option --gas: 1000001 is out of range: give this call 21080 to 1000000 gas"),
        (call(data=bytes(4097)), {}, "option --data: the data has 4097 bytes, but a call on another shard is limited to 4096"),
        (
            call(data=bytes(4089), callback_gas=50_000),
            {},
            "option --data: the data has 4089 bytes, but a call on another shard is limited to",
        ),
        (call(callback_gas=20_999), {}, "option --callback-gas: 20999 is out of range: give the callback 21000 to 1000000 gas"),
        (call(callback_gas=1_000_001), {}, "option --callback-gas: 1000001 is out of range: give the callback 21000 to 1000000 gas"),
        (call(), {"terms": CLOSED | 7}, "shard 1 has too many undelivered messages: try"),
        (call(callback_gas=50_000), {"terms": RETURN_CLOSED | 7}, "shard 1 has too many undelivered messages to the calling shard"),
    ],
)
def test_call_that_the_outbox_would_reject_is_not_sent(asked: Any, changes: dict[str, int], words: str) -> None:
    fake = calling({}, **changes)
    with pytest.raises(UserError) as refused:
        names(fake, asked)
    assert str(refused.value).startswith(words)
    assert refused.value.exit_code == (2 if words.startswith("option ") else 1)
    assert not [method for method, _, _ in fake.asked if method == "eth_sendRawTransaction"]


@pytest.mark.parametrize(
    ("options", "option", "words"),
    [
        (("--to-shard", 1, "--data", "0x01"), "--data", "the call on another shard has no gas limit: add --gas"),
        (("--to-shard", 1, "--data", "hello", "--gas", 1), "--data", "'hello' is not hexadecimal: write it as 0x"),
        (("--to-shard", 1, "--gas", -1), "--gas", "is not in the range"),
        (("--to-shard", 1, "--gas", "many"), "--gas", "is not a valid integer"),
        (("--gas", 100_000), "--gas", "applies only to a call on another shard"),
        (("--to-shard", 0, "--refund-to", 1), "--refund-to", "applies only to a call on another shard"),
        (("--to-shard", 1, "--value", 1, "--refund-to", 1), "--refund-to", "only to a call, not to a transfer"),
        (("--to-shard", 1, "--gas", 100_000, "--refund-to", "bob"), "--refund-to", "is not an address"),
        (("--callback-gas", 50_000), "--callback-gas", "applies only to a call on another shard"),
        (("--to-shard", 1, "--value", 1, "--callback-gas", 50_000), "--callback-gas", "only to a call, not to a transfer"),
        (("--to-shard", 1), "--value", "the amount is 0"),
    ],
)
def test_send_rejects_conflicting_options(options: tuple[Any, ...], option: str, words: str, tmp_path: Path, capsys: Captured) -> None:
    assert run("send", "--from", 0, "--to", 1, *options, "--data-dir", tmp_path) == 2
    told = capsys.readouterr().err
    assert option in told
    assert words in told


def test_refund_goes_to_the_sender_unless_a_refund_address_is_given(monkeypatch: pytest.MonkeyPatch) -> None:
    asked: list[Any] = []
    monkeypatch.setattr("shardnet.cli.accounts.send.open_client", lambda *arguments: client())
    monkeypatch.setattr("shardnet.cli.accounts.send.follow", lambda client, what, *rest: asked.append(what))
    for more in ((), ("--refund-to", 2)):
        assert run("send", "--from", 0, "--to", 1, "--to-shard", 1, "--gas", GAS, "--data", "0x0102", *more) == 0
    assert run("send", "--from", 0, "--to", 1, "--to-shard", 1, "--gas", GAS, "--callback-gas", 50_000) == 0
    assert asked.pop().call == Call(GAS, ME, b"", 50_000)
    assert [what.call for what in asked] == [Call(GAS, ME, b"\x01\x02"), Call(GAS, TEST_ACCOUNTS[2].address.lower(), b"\x01\x02")]
