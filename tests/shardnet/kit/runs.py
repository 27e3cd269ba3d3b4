"""Runs the shared cases under forge and on a network, and describes both runs in one form."""

from dataclasses import dataclass, field

from eth_abi import decode, encode

from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from shard.contracts import INBOX, INBOX_CONTRACT, OUTBOX, OUTBOX_CONTRACT
from shardnet.testing import Network
from tests.shardnet.kit.cases import ALICE, FAILURES, Case

FORGE_BASE_FEE = 10**9
_KINDS = ("transfer", "call", "refund", "result")
_DELIVERY = "(bytes32,uint8,uint32,uint32,address,address,uint256,bool,bytes,uint256,(bytes32[],bytes,address)[])"
_COUNTERS = 5


@dataclass(frozen=True)
class Delivery:
    """Deliveries are equal if they agree in all that does not depend on gas or the base fee."""

    summary: str
    sender: str
    to: str
    revert_data: bytes
    logs: list[tuple[str, bytes, bytes]]
    """The emitter, first topic and data of each log, except those of messages."""
    id: bytes = field(compare=False)
    gas: int = field(compare=False)
    price: int = field(compare=False)


@dataclass(frozen=True)
class Run:
    deliveries: list[Delivery]
    counters: list[int]
    """For each shard: Probe's count, its pending callbacks, and the messages delivered from each shard."""
    gains: list[int]
    """For each shard and watched account, the change in wei, apart from the gas of the first transaction."""


def _summary(kind: str, source: int, destination: int, success: bool) -> str:
    return f"{kind} {source}>{destination}{'' if success else '!'}"


def _logs(logs: list[tuple[str, bytes, bytes]], success: bool) -> list[tuple[str, bytes, bytes]]:
    # Forge also records the logs of a failed call.
    return [log for log in logs if log[1] != OUTBOX_CONTRACT.topics["Sent"] and (success or log[0] == "0x" + OUTBOX.hex())]


def forge_input(watched: list[str], cases: list[Case]) -> str:
    """Return the variable CASES for Cases.t.sol. ALICE must be the first watched account."""
    rows = [(case.to, case.value, case.data, case.base_fees, [FAILURES.index(each) for each in case.failures]) for case in cases]
    return "0x" + encode(["address", "address[]", "(address,uint256,bytes,uint256[3],uint8[2])[]"], [ALICE, watched, rows]).hex()


def forge_run(log_data: str, case: Case) -> Run:
    """Decode the log that Cases.t.sol emitted for one case."""
    (encoded,) = decode(["bytes"], bytes.fromhex(log_data[2:]))
    rows, *shards = decode([f"{_DELIVERY}[]", *["uint256[]"] * 3], encoded)
    deliveries = [
        Delivery(
            _summary(_KINDS[kind], source, destination, success),
            sender,
            to,
            b"" if success else output,
            _logs([(emitter, topics[0], data) for topics, data, emitter in logs], success),
            id,
            gas,
            case.prepaid_price if case.base_fees[destination] else FORGE_BASE_FEE,
        )
        for id, kind, source, destination, sender, to, _, success, output, gas, logs in rows
    ]
    gains = [word for words in shards for word in words[_COUNTERS:]]
    gains[0] -= 100 * COIN
    return Run(deliveries, [word for words in shards for word in words[:_COUNTERS]], gains)


def _force_failures(network: Network, case: Case) -> None:
    for source, failure in enumerate(case.failures):
        if failure:
            network.fail_message(source, 1 - source, failure)
        else:
            network.deliver_message(source, 1 - source)
    network.release_messages()


def network_run(network: Network, probe: str, watched: list[str], case: Case) -> Run:
    """Run one case on a development network, and return the network to its earlier state."""
    snapshot, home = network.snapshot(), network.shards[0]
    before = [shard.balance(account) for shard in network.shards for account in watched]
    if any(case.failures):
        network.hold_messages()
    home.rpc("evm_setAutomine", False)
    hash = home.rpc("eth_sendTransaction", {"from": ALICE, "to": case.to, "value": hex(case.value), "data": "0x" + case.data.hex()})
    home.rpc("evm_mine")
    for shard, base_fee in zip(network.shards, case.base_fees, strict=True):
        if base_fee:
            shard.rpc("anvil_setNextBlockBaseFeePerGas", hex(base_fee))
    home.rpc("evm_setAutomine", True)
    if any(case.failures):
        _force_failures(network, case)
    deliveries = []
    for message in network.wait_for_messages(hash):
        shard = network.shards[message.destination]
        receipt = shard.rpc("eth_getTransactionReceipt", message.id)
        revert_data = shard.rpc("shard_getCrossShardTransaction", message.id)["receipts"][0]["delivery"]["revertData"] or "0x"
        logs = [(log["address"], bytes.fromhex(log["topics"][0][2:]), bytes.fromhex(log["data"][2:])) for log in receipt["logs"]]
        deliveries.append(
            Delivery(
                _summary(message.kind, message.source, message.destination, message.success),
                message.sender.lower(),
                message.to.lower(),
                bytes.fromhex(revert_data[2:]),
                _logs(logs, message.success),
                bytes.fromhex(message.id[2:]),
                int(receipt["gasUsed"], 16),
                int(receipt["effectiveGasPrice"], 16),
            )
        )
    reads = [(probe, keccak256(b"count()")[:4]), ("0x" + OUTBOX.hex(), OUTBOX_CONTRACT.encode_call("awaitedBy", probe))]
    reads += [("0x" + INBOX.hex(), INBOX_CONTRACT.encode_call("nextNonce", source)) for source in range(3)]
    counters = [int.from_bytes(shard.call(to, data)) for shard in network.shards for to, data in reads]
    after = [shard.balance(account) for shard in network.shards for account in watched]
    gains = [now - then for now, then in zip(after, before, strict=True)]
    receipt = home.rpc("eth_getTransactionReceipt", hash)
    gains[0] += int(receipt["gasUsed"], 16) * int(receipt["effectiveGasPrice"], 16)
    network.revert(snapshot)
    return Run(deliveries, counters, gains)
