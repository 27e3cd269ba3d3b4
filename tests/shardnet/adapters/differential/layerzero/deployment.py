"""Deploys the published contracts, or places the adapter, at the same addresses and with the same prices."""

import json
from functools import cache
from pathlib import Path

import rlp
from eth_abi import decode

from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from shard.contracts.artefacts import abi_type
from shardnet.testing import Network
from tests.shardnet.adapters.applications import PROJECT
from tests.shardnet.adapters.differential.world import calldata
from tests.shardnet.adapters.support import NOBODY


def _created(creator: str, nonce: int) -> str:
    return "0x" + keccak256(rlp.encode([bytes.fromhex(creator[2:]), nonce]))[12:].hex()


EIDS = (30401, 30402)
OPERATOR, DELEGATE, ALICE, BOB, CAROL = ("0x" + digits * 20 for digits in ("0f", "de", "a1", "b0", "ca"))
ENDPOINT = _created(OPERATOR, 0)
BLOCKED_LIBRARY, SEND_LIBRARY, RECEIVE_LIBRARY, EXECUTOR, VERIFIER = (_created(ENDPOINT, nonce) for nonce in range(1, 6))
SECOND_VERIFIER = _created(CAROL, 0)
APP, SECOND_APP, WORKER = (_created(DELEGATE, nonce) for nonce in range(3))
"""Instances of LayerZeroProbe, whose delegate is DELEGATE."""
_VERIFIER_GAS = 100_000 - 16 * 676
"""The published DVN also charges for 676 bytes."""


@cache
def artifact(name: str) -> Path:
    if name == "LayerZeroProbe":
        return PROJECT / "out" / f"{name}.sol" / f"{name}.json"
    return next((PROJECT / "node_modules" / "@layerzerolabs").glob(f"lz-evm-*/artifacts/**/{name}.json"))


@cache
def abi_of(name: str) -> list[dict]:
    return json.loads(artifact(name).read_text())["abi"]


def entry_of(contract: str, name: str) -> dict:
    return next(each for each in abi_of(contract) if each.get("name") == name)


def encoded(contract: str, name: str, *args: object) -> bytes:
    """Encode a call or an error by the published ABI."""
    return calldata(f"{name}({','.join(map(abi_type, entry_of(contract, name)['inputs']))})", *args)


def logged(events, contract: str, name: str) -> list[tuple]:
    """Return the fields that are not indexed, for each of an observation's events with this name."""
    inputs = entry_of(contract, name)["inputs"]
    topic = "0x" + keccak256(f"{name}({','.join(map(abi_type, inputs))})".encode()).hex()
    types = [abi_type(each) for each in inputs if not each["indexed"]]
    return [decode(types, bytes.fromhex(event[-1][2:])) for event in events if event[1] == topic]


def deploy_published(network: Network) -> None:
    _unlock(network, OPERATOR, ENDPOINT, VERIFIER, SECOND_VERIFIER)
    for shard in (0, 1):
        _deploy_published_on(network, shard)
    _deploy_probes(network)


def place_adapter(network: Network, *, is_strict: bool) -> None:
    _unlock(network, OPERATOR)
    options = {"contracts": {"verifier": [SECOND_VERIFIER]}} if is_strict else {}
    network.adapter("layerzero", address=ENDPOINT, ids=EIDS, strict=is_strict, **options)
    network.hold_jobs()
    _deploy_probes(network)


def _unlock(network: Network, *accounts: str) -> None:
    for shard in network.shards:
        for account in (*accounts, DELEGATE, ALICE, BOB, CAROL):
            shard.rpc("anvil_impersonateAccount", account)
            shard.rpc("anvil_setBalance", account, hex(10**6 * COIN))


def _deploy_probes(network: Network) -> None:
    for shard in (0, 1):
        for address in (APP, SECOND_APP, WORKER):
            assert network.create(artifact("LayerZeroProbe"), [ENDPOINT], shard=shard, sender=DELEGATE).address.lower() == address


def _deploy_published_on(network: Network, shard: int) -> None:
    """Deploy and connect the contracts. The endpoint's account creates those that are satellites of the adapter."""
    own = EIDS[shard]
    other = EIDS[1 - shard]

    def create(sender, name, *args):
        return network.create(artifact(name), args, shard=shard, sender=sender)

    def configure(contract, function, *args, sender=OPERATOR):
        contract.write[function](*args, sender=sender, gas=1_000_000)

    endpoint = create(OPERATOR, "EndpointV2", own, OPERATOR)
    sending = create(ENDPOINT, "SendUln302", endpoint, 0, 0)
    receiving = create(ENDPOINT, "ReceiveUln302", endpoint)
    executor = create(ENDPOINT, "Executor")
    prices = create(None, "PriceFeed")
    configure(prices, "initialize", OPERATOR)
    configure(prices, "setPrice", [(other % 30_000, (10**20, 10**9, 16))])
    configure(executor, "initialize", endpoint, NOBODY, [sending], prices, OPERATOR, [OPERATOR])
    configure(executor, "setWorkerFeeLib", create(None, "ExecutorFeeLib", own, COIN))
    configure(executor, "setDstConfig", [(other, 5_000, 0, 10_000, 0, 10 * COIN)])
    verifier_fees = create(None, "DVNFeeLib", own, COIN)
    for creator in (ENDPOINT, CAROL):
        verifier = create(creator, "DVN", own, own, [sending], prices, [OPERATOR], 1, [OPERATOR])
        configure(verifier, "setWorkerFeeLib", verifier_fees)
        configure(verifier, "setDstConfig", [(other, _VERIFIER_GAS, 10_000, 0)])
    configure(sending, "setDefaultExecutorConfigs", [(other, (10_000, executor))], sender=ENDPOINT)
    for library in (sending, receiving):
        configure(library, "setDefaultUlnConfigs", [(other, (1, 1, 0, 0, [VERIFIER], []))], sender=ENDPOINT)
        configure(endpoint, "registerLibrary", library)
    configure(endpoint, "setDefaultSendLibrary", other, sending)
    configure(endpoint, "setDefaultReceiveLibrary", other, receiving, 0)
