"""How JSON-RPC shows a delivered message under each version of the rules."""

from dataclasses import replace

import pytest
from eth_abi import encode

from node.rpc.render import DeliveryFormat, render_transaction
from primitives.hashing import keccak256
from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt, ReceiptKind
from primitives.rules import VERSIONS
from shard.views import TransactionView

CALL_ID, REFUND_TO = b"\x1d" * 32, b"\xfe" * 20
CALL = CrossShardReceipt(
    1, 0, 4, ReceiptKind.CALL_WITH_CALLBACK, b"\xa1" * 20, b"\xb0" * 20, 5, 50_000, 7, REFUND_TO, (30_000).to_bytes(8, "big") + b"\xab"
)
RESULT = replace(CALL, kind=ReceiptKind.RESULT, fee=0, data=CALL_ID + b"\1\xcd")


def shown(receipt, version):
    parameters = Parameters(rules_version=version, rules_draft=VERSIONS[version].draft)
    view = TransactionView(b"", receipt.transaction_bytes(parameters.receipt_form), receipt.sender, 5, b"", 0, b"", 0)
    return render_transaction(view, DeliveryFormat(parameters))


@pytest.mark.parametrize("version", [1, 2])
@pytest.mark.parametrize("receipt", [CALL, RESULT])
def test_delivery_transaction_shows_the_raw_message_fields_under_older_rules_versions(version, receipt):
    expected = {"input": "0x" + receipt.data.hex(), "value": "0x5", "gas": hex(50_000), "nonce": "0x4", "channelPosition": "0x4"}
    assert expected.items() <= shown(receipt, version).items()


def test_delivered_call_with_a_callback_shows_the_callees_input():
    assert {"input": "0xab", "value": "0x5", "gas": hex(50_000), "channelPosition": "0x4"}.items() <= shown(CALL, 3).items()


@pytest.mark.parametrize(("version", "gas"), [(2, 21_000), (3, 21_000 + 100 * 40)])
def test_delivery_gas_includes_the_cost_of_its_input(version, gas):
    credit = replace(CALL, kind=ReceiptKind.CREDIT, data=b"\1" * 100)
    assert shown(credit, version)["gas"] == hex(gas)


def test_result_delivery_shows_the_callback_as_input_and_the_refund_in_separate_fields():
    data = keccak256(b"onCrossShardResult(bytes32,bool,bytes)")[:4] + encode(("bytes32", "bool", "bytes"), (CALL_ID, True, b"\xcd"))
    gas = 50_000 + sum(16 if byte else 4 for byte in data)
    expected = {"input": "0x" + data.hex(), "value": "0x0", "gas": hex(gas), "refund": "0x5", "refundTo": "0x" + REFUND_TO.hex()}
    assert expected.items() <= shown(RESULT, 3).items()


def test_malformed_result_message_is_shown_with_empty_input():
    assert {"input": "0x", "gas": hex(21_000)}.items() <= shown(replace(RESULT, data=b"\1", gas_limit=0), 3).items()


def test_delivery_nonces_are_unique_and_fit_a_javascript_number():
    nonces = {int(shown(replace(CALL, source=source, nonce=at), 3)["nonce"], 16) for source in (0, 1, 63) for at in (0, 1, 2**40)}
    assert len(nonces) == 9
    assert 2**52 <= min(nonces) <= max(nonces) < 2**53


def test_delivery_nonce_fits_32_signed_bits_from_the_first_block_of_version_5():
    assert shown(CALL, 5)["nonce"] == hex(2**30 + 2**24 + 4)
    upgraded = DeliveryFormat(Parameters(rules_version=4, rules_draft=VERSIONS[4].draft))
    assert [upgraded.nonce(CALL, version) for version in (1, 51)] == [2**52 + 2**46 + 4, 2**30 + 2**24 + 4]
