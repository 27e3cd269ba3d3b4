"""The parts of Hyperlane's mailbox and of the ERC-7786 gateway that the other adapters lack."""

import pytest
from eth_abi import encode

from primitives.hashing import keccak256
from shardnet.testing import Reverted
from tests.shardnet.adapters.support import ON_BOTH_KINDS, hyperlane_metadata, interoperable, padded, send

pytestmark = [pytest.mark.long, pytest.mark.e2e]

STRANGER = "0x" + "77" * 20


@pytest.fixture
def recorder(network):
    return network.deploy("Recorder", shard=1)


def event(events, name):
    return next(each.args for each in events if each.name == name)


def test_the_mailbox_takes_gas_from_the_metadata_and_refunds_all_coins(network, recorder):
    mailbox = network.adapter("hyperlane")
    message = (mailbox.ids[1], padded(recorder.address), b"")
    network.hold_jobs()
    mailbox.on[0].write.dispatch(*message)
    mailbox.on[0].write.dispatch(*message, hyperlane_metadata(0))
    mailbox.on[0].write.dispatch(*message, hyperlane_metadata(123_456, STRANGER), STRANGER, value=9)
    assert [job.gas for job in network.jobs()] == [50_000, 50_000, 123_456]
    assert (mailbox.on[0].read.quoteDispatch(*message), network.shards[0].balance(STRANGER)) == (0, 9)
    for metadata, error in ((hyperlane_metadata(2**200), "GasTooHigh"), (b"\0\2" + bytes(84), "UnknownMetadataVariant")):
        with pytest.raises(Reverted, match=error):
            mailbox.on[0].write.dispatch(*message, metadata)
    with pytest.raises(Reverted, match="InvalidRecipient"):
        mailbox.on[0].write.dispatch(mailbox.ids[1], b"\1" * 32, b"")


def test_the_mailbox_has_hyperlanes_message_format_and_process_retries(network, recorder):
    mailbox = network.adapter("hyperlane")
    assert mailbox.ids == [here.read.localDomain() for here in mailbox.on] == [shard.chain_id for shard in network.shards]
    sender = padded(network.accounts[0])
    message = b"\3" + bytes(4) + mailbox.ids[0].to_bytes(4) + sender + mailbox.ids[1].to_bytes(4) + padded(recorder.address) + b"body"
    id = keccak256(message)
    there = mailbox.on[1]
    assert event(send(mailbox, 0, 1, recorder.address, b"body", gas=1).events, "Dispatch")["message"] == message
    assert (there.read.delivered(id), there.read.processedAt(id)) == (False, 0)
    with pytest.raises(Reverted, match="JobNotPending"):
        there.write.process(b"", message + b"!")
    retried = there.write.process(b"", message, sender=network.accounts[2])
    assert event(retried.events, "Received")["origin"] == encode(["uint32", "bytes32"], [mailbox.ids[0], sender])
    assert (there.read.delivered(id), there.read.processor(id)) == (True, network.accounts[2])
    assert there.read.processedAt(id) == int(retried.receipt["blockNumber"], 16)
    with pytest.raises(Reverted, match="JobNotPending"):
        there.write.process(b"", message)


@ON_BOTH_KINDS
def test_the_gateway_names_the_sender_and_forwards_coins(network, recorder):
    gateway = network.adapter("erc7786")
    (job,) = network.wait_for_messages(send(gateway, 0, 1, recorder.address, b"", value=8))
    received = event(job.events, "Received")
    assert (received["origin"], received["value"]) == (interoperable(gateway.ids[0], network.accounts[0]), 8)


@ON_BOTH_KINDS
def test_the_gateway_rejects_attributes_and_malformed_recipients(network, recorder):
    gateway = network.adapter("erc7786")
    recipient = interoperable(gateway.ids[1], recorder.address)
    with pytest.raises(Reverted, match=r"UnsupportedAttribute\(0x01020304\)"):
        gateway.on[0].write.sendMessage(recipient, b"", [b"\1\2\3\4\5"])
    for wrong in (b"", recipient[:-1], recipient + b"\0", b"\0\1\0\2" + recipient[4:]):
        with pytest.raises(Reverted, match="InvalidRecipient"):
            gateway.on[0].write.sendMessage(wrong, b"", [])


@ON_BOTH_KINDS
def test_a_recipient_must_return_the_selector(network):
    network.shards[1].rpc("anvil_setCode", STRANGER, "0x60015f55")
    (job,) = network.wait_for_messages(send(network.adapter("erc7786"), 0, 1, STRANGER, b""))
    assert job.error == ("WrongReturnValue", (bytes(32),))
    assert int(network.shards[1].rpc("eth_getStorageAt", STRANGER, "0x0", "latest"), 16) == 0
