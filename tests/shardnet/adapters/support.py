"""Encodes the standards' parameters, and sets up the applications of project/."""

from collections.abc import Iterator
from contextlib import contextmanager
from enum import IntEnum
from functools import partial

import pytest

from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from shardnet.testing import Adapter, Contract, Deployed, Network, Transaction, start_network
from tests.shardnet.adapters.applications import PUBLISHED, built_project

STANDARDS = ("layerzero", "hyperlane", "erc7786")
NOBODY = "0x" + "00" * 20
PROXY_ADMIN = "0x" + "ad" * 20
SENDER = "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266"
"""Account 0, whose configuration a strict endpoint's quote reads."""
JOB_GAS = 200_000
ON_BOTH_KINDS = pytest.mark.parametrize("network", ["basic", pytest.param("strict", marks=pytest.mark.release)], indirect=True)
"""Runs a test again with strict adapters, in the release suite."""


class Mode(IntEnum):
    ACCEPT = 0
    REVERT = 1
    BURN_GAS = 2
    CALL_BACK = 3


def padded(address: str) -> bytes:
    return bytes(12) + bytes.fromhex(address[2:])


def interoperable(chain_id: int, address: str) -> bytes:
    """Return an ERC-7930 address."""
    chain = chain_id.to_bytes((chain_id.bit_length() + 7) // 8)
    return b"\0\1\0\0" + bytes([len(chain)]) + chain + b"\x14" + bytes.fromhex(address[2:])


def lz_options(gas=JOB_GAS, value=0, composes=(), drops=(), is_ordered=False) -> bytes:
    """Return options of type 3. `composes` has (index, gas, value), and `drops` has (address, amount)."""
    entries = [b"\1" + gas.to_bytes(16) + (value.to_bytes(16) if value else b"")]
    entries += [b"\2" + amount.to_bytes(16) + padded(to) for to, amount in drops]
    entries += [b"\3" + index.to_bytes(2) + gas.to_bytes(16) + (wei.to_bytes(16) if wei else b"") for index, gas, wei in composes]
    entries += [b"\4"] if is_ordered else []
    return b"\0\3" + b"".join(b"\1" + len(entry).to_bytes(2) + entry for entry in entries)


def hyperlane_metadata(gas: int, refund_to: str = NOBODY) -> bytes:
    return b"\0\1" + bytes(32) + gas.to_bytes(32) + bytes.fromhex(refund_to[2:])


def send(adapter: Adapter, source: int, destination: int, to: str, payload: bytes, gas=JOB_GAS, value=0, **options) -> Transaction:
    """Send a message from account 0. ERC-7786 ignores `gas`, and Hyperlane ignores `value`."""
    here = adapter.on[source]
    id = adapter.ids[destination]
    if adapter.standard == "hyperlane":
        message = (id, padded(to), payload, hyperlane_metadata(gas))
        return here.write.dispatch(*message, value=here.read.quoteDispatch(*message) if adapter.strict else 0)
    if adapter.standard == "erc7786":
        return here.write.sendMessage(interoperable(id, to), payload, [], value=value)
    params = (id, padded(to), payload, lz_options(gas, value, **options), False)
    return here.write.send(params, NOBODY, value=here.read.quote(params, SENDER)[0])


def count(recorder: Contract, payload: bytes) -> int:
    return recorder.read.count(keccak256(payload))


def deliver_all(network: Network) -> None:
    while held := network.held_messages():
        network.deliver_message(held[0].source, held[0].destination)


def skip_next_delivery(network: Network, source: int, destination: int):
    """Deliver a held call without running it, and return it."""
    return network.fail_message(source, destination, "skip")


def wired_oapp(network: Network, name: str, *args) -> Deployed:
    """Deploy an OApp of account 0 on all shards, and make all its instances peers."""
    endpoint = network.adapter("layerzero")
    app = network.deploy_everywhere(name, [endpoint, network.accounts[0], *args])
    for here in app.on:
        for shard, eid in enumerate(endpoint.ids):
            if shard != here.shard.number:
                here.write.setPeer(eid, padded(app.address))
    return app


def send_oft(token: Contract, eid: int, to: str, amount: int, options=None, compose=b"", sender=None) -> Transaction:
    request = (eid, padded(to), amount, amount, options or lz_options(), compose, b"")
    fee = token.read.quoteSend(request, False)
    return token.write.send(request, fee, NOBODY, value=fee[0], sender=sender)


def hyperlane_router(network: Network, version: str, name: str, shard: int, args: list, initial: list) -> Contract:
    """Deploy published bytecode behind Hyperlane's proxy, and initialize it for account 0 without a hook or a security module."""
    artifact = PUBLISHED / version / f"{name}.json"
    logic = network.deploy(artifact, args, shard=shard, allow_loss=True)  # Only the proxy's owner matters.
    proxy = network.deploy(PUBLISHED / version / "TransparentUpgradeableProxy.json", [logic, PROXY_ADMIN, b""], shard=shard)
    router = network.contract_at(artifact, proxy.address).on[shard]
    router.write.initialize(*initial, NOBODY, NOBODY, network.accounts[0])
    return router


def enroll(mailbox: Adapter, routers: list[Contract]) -> None:
    for here in routers:
        for other in routers:
            if other is not here:
                here.write.enrollRemoteRouter(mailbox.ids[other.shard.number], padded(other.address))
                here.write["setDestinationGas(uint32,uint256)"](mailbox.ids[other.shard.number], JOB_GAS)


def oft_round_trip(network: Network, after_first_send=lambda: None) -> None:
    """Send an OFT from shard 0 over shard 1 to shard 2, with a compose call there, and back to shard 0."""
    eids = network.adapter("layerzero").ids
    token = wired_oapp(network, "OmniToken")
    bob = network.accounts[1]
    deposits = network.deploy("Deposits", [network.adapter("layerzero"), token], shard=2)

    def outcomes(sent):
        return [(each.kind, each.to, each.reason) for each in network.wait_for_messages(sent, timeout=300)]

    sent = send_oft(token.on[0], eids[1], bob, 10 * COIN)
    after_first_send()
    assert outcomes(sent) == [("job", token.address, None)]
    options = lz_options(composes=[(0, 500_000, 0)])
    sent = send_oft(token.on[1], eids[2], deposits.address, 3 * COIN, options, b"deposit", sender=bob)
    assert outcomes(sent) == [("job", token.address, None), ("job", deposits.address, None)]
    assert outcomes(send_oft(token.on[1], eids[2], bob, 5 * COIN, sender=bob)) == [("job", token.address, None)]
    assert outcomes(send_oft(token.on[2], eids[0], bob, 4 * COIN, sender=bob)) == [("job", token.address, None)]
    assert deposits.read.credit(bob) == 3 * COIN
    assert [here.read.balanceOf(bob) for here in token.on] == [4 * COIN, 2 * COIN, COIN]
    assert [here.read.totalSupply() for here in token.on] == [94 * COIN, 102 * COIN, 104 * COIN]
    assert network.jobs() == []


@contextmanager
def adapter_network(*options: str, is_strict: bool) -> Iterator[Network]:
    """Yield three shards with an adapter for each standard. Unless told otherwise, `adapter` returns one of that kind."""
    adapters = [each if is_strict else f"{each}:no-strict" for each in STANDARDS]
    with start_network(shards=3, args=["--quiet", *options], folder=built_project(), adapters=adapters) as network:
        network.adapter = partial(network.adapter, strict=is_strict)
        yield network
