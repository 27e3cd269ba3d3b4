"""Sends the transactions of a simulated forge script to a shard, one by one, and checks that they create the simulated contracts."""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.errors import UserError
from primitives.support.texts import printable
from shard.contracts.artefacts import DEPLOYER
from shardnet.client.abis import Abis, load_abis
from shardnet.client.calls import CALL_TRACER, address_of, cause_of, failure_of, submit
from shardnet.client.rpc import CallRefused, ShardClient
from shardnet.client.scripts.forge import ForgeScript, ScriptFailed, simulate
from shardnet.client.scripts.naming import NamedContract, artifacts_for, creations_in, name_contracts
from shardnet.client.sender import TransactionSender
from shardnet.client.traces.stranded import require_no_loss

SCRIPT_TIMEOUT_SECONDS = 300.0
"""Default time for compiling, simulating and sending."""
TIMEOUT_SECONDS_MAX = 86_400
CHAIN_ID_MAX = 2**64 - 1
GRANT_WEI = 100 * COIN
"""A sender without coins, such as a team's real deployer, gets this much for gas."""
_SHARD_ID_ADVICE = "contracts see the shard's own chain id, so pass them what depends on it, or start dev with --chain-id"


@dataclass(frozen=True, slots=True)
class ScriptOutcome:
    """The result of a script whose transactions have all succeeded."""

    contracts: list[NamedContract]
    hashes: list[str]
    output: str


def run_script(rpc: ShardClient, url: str, script: ForgeScript, sender: str) -> ScriptOutcome:
    """Run a script on the shard of `rpc` and `url`, and return its outcome. `sender` is an address or a secret key."""
    deadline = time.monotonic() + script.timeout_seconds
    dry_run = simulate(script, url, address_of(sender), deadline)
    if any(each["transaction"].get(field) for each in dry_run.transactions for field in ("authorizationList", "blobVersionedHashes")):
        raise ScriptFailed(printable(f"{script.target} attaches a delegation or a blob, so nothing was sent: send that one separately"))
    abis = load_abis([dry_run.build_folder])
    keys = {each.address.lower(): each.key for each in TEST_ACCOUNTS}
    if sender != address_of(sender):
        keys[address_of(sender).lower()] = sender
    hashes = []
    init_codes: dict[str, bytes] = {}
    for number, entry in enumerate(dry_run.transactions, 1):
        try:
            hashes.append(_send(rpc, entry, keys, abis, script.loss_option))
            init_codes |= _confirm(rpc, entry, hashes[-1], abis, deadline)
        except ScriptFailed as error:
            subject = ".".join(filter(None, (entry.get("contractName"), entry.get("function"))))
            place = f"transaction {number} of {len(dry_run.transactions)} of {script.target}" + (f" ({subject})" if subject else "")
            raise ScriptFailed(printable(f"{place} {error}")) from None
    return ScriptOutcome(name_contracts(rpc, abis, init_codes), hashes, dry_run.output)


def _send(rpc: ShardClient, entry: dict[str, Any], keys: Mapping[str, str], abis: Abis, loss_option: str | None) -> str:
    """Send one transaction of forge's record, and return its hash. It is unsigned unless `keys` has its sender's key."""
    planned = entry["transaction"]
    sender = planned["from"].lower()
    call = {"from": sender, "to": planned.get("to"), "value": planned.get("value") or "0x0", "data": planned.get("input") or "0x"}
    nonce, balance = rpc.batch([("eth_getTransactionCount", (sender, "pending")), ("eth_getBalance", (sender, "latest"))])
    # With another nonce, a contract would get another address than the one that later transactions use.
    if int(nonce, 16) != int(planned["nonce"], 16):
        problem = f"needs nonce {int(planned['nonce'], 16)} of {sender}, which is at {int(nonce, 16)}"
        raise ScriptFailed(f"{problem}: send nothing else from that account while the script runs")
    try:
        # The node's estimate also holds under gas prices that forge does not know, such as Amsterdam's.
        gas = planned["gas"] if entry.get("isFixedGasLimit") else rpc.call("eth_estimateGas", call)
    except CallRefused as error:
        output = bytes.fromhex(error.data[2:]) if isinstance(error.data, str) else b""
        raise _reverted(abis, output, cause_of(error), error.advice) from None
    if loss_option is not None and (call["to"] or "").lower() == DEPLOYER:
        try:
            require_no_loss(rpc, call | {"gas": gas}, entry.get("contractName") or "the contract", loss_option)
        except UserError as error:
            raise ScriptFailed(f"was not sent, because {error}") from None
    try:
        if not int(balance, 16):
            rpc.call("anvil_setBalance", sender, hex(GRANT_WEI))
        if sender in keys:
            return submit(rpc, keys[sender], call, int(gas, 16))
        return str(rpc.call("eth_sendUnsignedTransaction", call | {"gas": gas}))
    except CallRefused as error:
        remedy = error.advice or "use a funded test account, or `shardnet dev`"
        raise ScriptFailed(f"cannot be sent from {sender} ({error.message}): {remedy}") from None


def _confirm(rpc: ShardClient, entry: dict[str, Any], hash: str, abis: Abis, deadline: float) -> dict[str, bytes]:
    """Wait for a transaction, and return the init code of its contracts by address. Raise ScriptFailed if it differs from `entry`."""
    late = ScriptFailed("is not mined in time: check that automine is on, or raise the timeout")
    (receipt,) = TransactionSender(rpc).wait_for_receipts([hash], deadline, lambda: late)
    trace = rpc.call("debug_traceTransaction", hash, CALL_TRACER)
    if receipt["status"] != "0x1":
        raise _reverted(abis, *failure_of(trace))
    created = {address: code for address, code in creations_in(trace) if address}
    undone = {code for address, code in creations_in(trace) if not address}
    if not _is_as_simulated(entry, created, undone, abis):
        raise ScriptFailed(f"creates other contracts on the shard than in forge: {_SHARD_ID_ADVICE}")
    return created


def _is_as_simulated(entry: dict[str, Any], created: Mapping[str, bytes], undone: set[bytes], abis: Abis) -> bool:
    """Return whether forge created the same contracts at the same addresses. Their arguments may differ, as a timestamp does."""
    simulated = {each["address"].lower(): bytes.fromhex(each["initCode"][2:]) for each in entry["additionalContracts"]}
    # Forge also lists the creations that were undone.
    simulated = {address: code for address, code in simulated.items() if address in created or code not in undone}
    direct = set() if entry["transactionType"] == "CALL" else {entry["contractAddress"].lower()}
    if created.keys() != simulated.keys() | direct:
        return False
    return all(artifacts_for(abis, code) == artifacts_for(abis, created[address]) for address, code in simulated.items())


def _reverted(abis: Abis, output: bytes, fallback: str, advice: str = "") -> ScriptFailed:
    remedy = advice or "check whether it needs the script's chain id, or state that only a cheatcode has changed"
    return ScriptFailed(f"passes in forge but fails on the shard ({abis.reason(output) or fallback}): {remedy}")
