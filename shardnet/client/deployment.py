"""Deploys a compiled contract on one shard, or at the same address on every shard, through the deterministic CREATE2 deployer.

The address depends only on the salt, the creation code and the constructor's arguments. So anybody can complete an interrupted deployment.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, NamedTuple

from msgspec import UNSET

from primitives.errors import UserError
from primitives.support.code_size import CODE_SIZE_ADVICE, CODE_SIZE_ERRORS
from primitives.support.texts import printable
from shard.contracts.artefacts import DEPLOYER, created_address
from shard.contracts.library import unprotected_problem
from shardnet.client.abis import Abis, Contract
from shardnet.client.abis.lookup import NotDeployable, read_library
from shardnet.client.abis.tokens import token_contract
from shardnet.client.advice import funding_advice, unit_advice
from shardnet.client.api.network import get_network_settings, get_shard_count
from shardnet.client.calls import CALL_TRACER, call_object, cause_of, failure_of, submit
from shardnet.client.format import coins_text, with_checksum
from shardnet.client.gas import latest_rules
from shardnet.client.rpc import REVERTED_CODE, CallRefused, Client, ShardClient
from shardnet.client.sender import NotCompleted, TransactionSender, poll
from shardnet.client.traces.stranded import require_no_loss
from shardnet.client.tracker import Step

SALTS_MAX = 1_000
"""Maximum number of salts that `free_salt` tries."""
LIBRARY_DEPTH_MAX = 64
_SIZE_REMEDY = "turn on the optimizer, or split the contract"


def constructor_inputs(contract: Contract, count: int, value: int) -> list[dict[str, Any]]:
    """Return the constructor's ABI parameters.

    Raise NotDeployable if there is no code, if the code is known to lose funds, or if it rejects `count` arguments or `value` wei.
    """
    if not contract.bytecode:
        raise NotDeployable(f"{contract.name} has no bytecode (it may be an interface or only an ABI): use an artifact with bytecode")
    if problem := unprotected_problem(contract.creation_code):
        raise NotDeployable(problem)
    constructor = next((entry for entry in contract.abi if entry["type"] == "constructor"), None)
    inputs: list[dict[str, Any]] = constructor["inputs"] if constructor else []
    if count != len(inputs):
        wanted = ", ".join(f"{each['type']} {each['name']}".strip() for each in inputs)
        advice = f"({wanted}): the number of arguments must be {len(inputs)}, not {count}" if inputs else "no arguments: leave them out"
        raise NotDeployable(printable(f"the constructor of {contract.name} takes {advice}"))
    if value and constructor and constructor.get("stateMutability") == "nonpayable":
        raise NotDeployable(f"the constructor of {contract.name} is not payable: deploy it without a value")
    return inputs


@dataclass(frozen=True, slots=True)
class Deployment:
    """A contract to deploy."""

    contract: Contract
    arguments: bytes
    """The ABI encoding of the constructor's arguments."""
    salt: int
    value: int
    """Wei that the constructor receives on each shard."""
    libraries: tuple[Deployment, ...] = ()
    """The deployments that must come first, in order."""
    shard: int | None = None
    """The only shard that gets the contract and its libraries, or None for all shards."""
    loss_option: str | None = None
    """Set this to reject a constructor that leaves something with the deployer contract. The error offers it as the override."""

    @property
    def creation(self) -> bytes:
        return self.contract.creation_code + self.arguments

    @property
    def address(self) -> str:
        return with_checksum(created_address(self.salt.to_bytes(32, "big"), self.creation))


def link(contract: Contract) -> tuple[Contract, tuple[Deployment, ...]]:
    """Link a contract's libraries. Return the linked contract and the library deployments that it needs."""
    libraries: dict[str, Deployment] = {}

    def linked(user: Contract, unfinished: tuple[str, ...]) -> Contract:
        code = user.bytecode
        for placeholder in user.placeholders:
            if placeholder in unfinished or len(unfinished) >= LIBRARY_DEPTH_MAX:
                raise NotDeployable(f"{contract.name} has circular or too deeply nested library dependencies: inline some libraries")
            if placeholder not in libraries:
                libraries[placeholder] = Deployment(linked(read_library(user, placeholder), (*unfinished, placeholder)), b"", 0, 0)
            code = code.replace(placeholder, libraries[placeholder].address[2:].lower())
        return replace(user, bytecode=code)

    return linked(contract, ()), tuple(libraries.values())


def free_salt(shards: Sequence[ShardClient], creation: bytes) -> int:
    """Return the lowest salt for which the init code `creation` deploys to an address that is unused on all `shards`."""
    for salt in range(SALTS_MAX):
        address = created_address(salt.to_bytes(32, "big"), creation)
        if not any(_exists(rpc, address, "pending") for rpc in shards):
            return salt
    raise NotDeployable(f"the CREATE2 addresses of this contract are taken for salts 0 to {SALTS_MAX - 1}: pass a higher salt")


def unfinished_salt(shards: Sequence[ShardClient], creation: bytes) -> int:
    """Return the lowest salt for which the init code `creation` is not yet deployed on all `shards`."""
    for salt in range(SALTS_MAX):
        address = created_address(salt.to_bytes(32, "big"), creation)
        if not all(_exists(rpc, address, "latest") for rpc in shards):
            return salt
    raise NotDeployable(f"this contract has been deployed {SALTS_MAX:,} times with these arguments: change one of them")


def deploy_everywhere(
    client: Client, deployment: Deployment, sender: str, abis: Abis, timeout: float, before_last: Callable[[], None] = lambda: None
) -> Iterator[Step]:
    """Deploy the contract on each chosen shard that lacks it, and yield progress. Raise UserError on failure or timeout.

    Libraries are deployed first. The contract itself is deployed only if a simulation of its constructor succeeds on all of these shards.
    `sender` is a secret key, or an account that the node manages. `before_last` is called before the last transaction is sent.
    """
    name = deployment.contract.name
    address = deployment.address
    count = get_shard_count(client)
    shards = {shard: ShardClient(client, shard) for shard in range(count) if deployment.shard in (None, shard)}
    if not shards:
        raise NotDeployable(f"there is no shard {deployment.shard}: choose one from 0 to {count - 1}")
    limit = min(_size_limit(rpc) for rpc in shards.values())
    if len(deployment.creation) > 2 * limit.code_bytes:
        size = f"{len(deployment.creation):,} bytes of creation code and arguments"
        raise NotDeployable(f"{name} has {size}, over the limit of {2 * limit.code_bytes:,}: {limit.remedy}")
    for library in deployment.libraries:
        yield from deploy_everywhere(client, replace(library, shard=deployment.shard), sender, abis, timeout)
    deadline = time.monotonic() + timeout
    call = call_object(sender, DEPLOYER, deployment.value, deployment.salt.to_bytes(32, "big") + deployment.creation)
    missing = [shard for shard, rpc in shards.items() if not _exists(rpc, address, "pending")]
    gas = {shard: _estimate(client, shard, deployment, call, abis) for shard in missing}
    if deployment.loss_option is not None:
        for shard in missing:
            require_no_loss(shards[shard], {**call, "gas": hex(gas[shard])}, name, deployment.loss_option)
    hashes = {}
    for shard in missing:
        if shard == missing[-1]:
            before_last()
        hashes[shard] = submit(shards[shard], sender, call, gas[shard])
    for shard, rpc in shards.items():
        late = partial(NotCompleted, f"{name} is not on shard {shard} after {timeout:g} s: {client.place.growth}")
        details: dict[str, object] = {"shard": shard, "address": address}
        if shard not in hashes:
            poll(partial(_mined, rpc, address), deadline, late)
            yield Step("present", f"{name} is on shard {shard} already", details)
            continue
        (receipt,) = TransactionSender(rpc).wait_for_receipts([hashes[shard]], deadline, late)
        # A transaction also fails if somebody else has just deployed the same contract.
        if receipt["status"] != "0x1" and not _exists(rpc, address, "latest"):
            raise _failure(deployment, rpc, shard, rpc.call("debug_traceTransaction", hashes[shard], CALL_TRACER), abis)
        block = int(receipt["blockNumber"], 16)
        details |= {"block": block, "hash": hashes[shard], "gas_used": int(receipt["gasUsed"], 16)}
        yield Step("deployed", f"deployed {name} on shard {shard} in block {block}: {hashes[shard]}", details)


class _SizeLimit(NamedTuple):
    """A shard's size limit for code, and the advice for a larger contract. Init code may be twice as large."""

    code_bytes: int
    remedy: str


def _size_limit(rpc: ShardClient) -> _SizeLimit:
    network = get_network_settings(rpc)
    own = network.code_size_limit
    remedy = f"{_SIZE_REMEDY}; {CODE_SIZE_ADVICE}" if network.mines_on_demand else _SIZE_REMEDY
    return _SizeLimit(latest_rules(rpc).prices.code_bytes_max if own is UNSET else own, remedy)


def _exists(rpc: ShardClient, address: str, block: str) -> bool:
    """Return whether `address` is already in use, by its code or nonce. A constructor may leave no code, but always sets the nonce."""
    code, nonce = rpc.batch([("eth_getCode", (address, block)), ("eth_getTransactionCount", (address, block))])
    return bool(code != "0x" or nonce != "0x0")


def _mined(rpc: ShardClient, address: str) -> bool | None:
    return _exists(rpc, address, "latest") or None


def _estimate(client: Client, shard: int, deployment: Deployment, call: dict[str, str], abis: Abis) -> int:
    """Estimate the gas needed to deploy the contract on one shard. Raise UserError if the deployment would fail there."""
    rpc = ShardClient(client, shard)
    code, balance = rpc.batch([("eth_getCode", (DEPLOYER, "latest")), ("eth_getBalance", (call["from"], "pending"))])
    if code == "0x":
        raise UserError(f"shard {shard} lacks the deployer contract {DEPLOYER}: upgrade the network to Amsterdam, or create a new one")
    if int(balance, 16) <= deployment.value:
        funds = f"{coins_text(int(balance, 16))} on shard {shard}"
        advice = unit_advice(deployment.value) or funding_advice(client, call["from"], shard)
        raise UserError(f"account {call['from']} has {funds}, too few to pay for the deployment: {advice}")
    try:
        return int(rpc.call("eth_estimateGas", call), 16)
    except CallRefused as error:
        if error.code != REVERTED_CODE and "revert" not in error.message:
            raise
        rules = latest_rules(rpc)
        fits = len(deployment.contract.runtime_code) <= _size_limit(rpc).code_bytes
        if fits and (advice := rules.deployment_advice(cause_of(error))):
            raise NotCompleted(f"the deployment of {deployment.contract.name} runs out of gas on shard {shard}: {advice}") from None
        raise _failure(deployment, rpc, shard, rpc.call("debug_traceCall", call, "latest", CALL_TRACER), abis) from None


def _failure(deployment: Deployment, rpc: ShardClient, shard: int, trace: dict[str, Any], abis: Abis) -> NotCompleted:
    """Return an error that explains a failed deployment. Read the revert reason from `trace`, because the CREATE2 deployer drops it."""
    output, error = failure_of((trace.get("calls") or [trace])[0])
    reason = abis.reason(output, [deployment.contract]) or printable(error)
    name = deployment.contract.name
    size = len(deployment.contract.runtime_code)
    remedy = "check the arguments and the value, and note that its msg.sender is the deployer contract"
    if any(deployment.contract.abi == token_contract(kind).abi for kind in ("token", "nft")):
        remedy = "correct that argument"
    limit = _size_limit(rpc)
    if not output and "revert" not in error and size > limit.code_bytes:
        return NotCompleted(f"{name} has {size:,} bytes of code, over the limit of {limit.code_bytes:,}: {limit.remedy}")
    if error.startswith(CODE_SIZE_ERRORS):  # An artifact may lack the deployed code.
        remedy = limit.remedy
    return NotCompleted(f"the constructor of {name} fails on shard {shard} ({reason}): {remedy}")
