"""The chapter on the beacon chain: delegations, proposals, a new validator, and the evidence that slashes it."""

from __future__ import annotations

import json
from pathlib import Path

from eth_abi import encode
from eth_utils import keccak

from primitives.blocks import Evidence
from primitives.bls import SecretKey
from primitives.votes import Instance, Vote, VoteKind, vote_signing_root
from tests.e2e.harness import wait_for
from tests.released.results.session import Session
from tests.released.story import BOB

STAKING = "0x0000000000000000000000000000000000005a04"
COIN = 10**18


def calldata(signature: str, *arguments: object) -> str:
    """Encode a call of a function whose arguments have simple types."""
    types = signature.partition("(")[2].removesuffix(")")
    return "0x" + (keccak(text=signature)[:4] + encode(types.split(",") if types else [], arguments)).hex()


def tell(session: Session) -> None:
    keys = session.network.folder / "new-validator.json"
    session.run("stake", "deposit", "--from", "0", "--value", "1000", "--keys", str(keys))
    session.end_epochs_until(lambda stakes: stakes["validators"][1]["stake"] != "0x0")
    _top_up(session)
    _govern(session, keys)
    _slash(session, keys)
    _delegate(session)
    _read_chain(session)
    _upgrade(session)


def _top_up(session: Session) -> None:
    """Send two messages to the beacon chain. The account owns validator 1, but not validator 0."""
    stakes = session.call("beacon_getStakes")
    top_up = {"to": STAKING, "value": hex(COIN + int(stakes["callFee"], 16))}
    for situation, validator in (("to the beacon chain", 1), ("that the beacon chain rejects", 0)):
        call = top_up | {"data": calldata("topUp(uint32)", validator)}
        session.log("shard_simulateTransaction of a message to the beacon chain", call | {"from": session.account})
        hash = session.send_built(call)["transactionHash"]
        session.wait_until_final(hash)
        status = session.log(f"shard_getCrossShardTransaction {situation}", hash)
        session.log(f"shard_getOutcome {situation}", hash)
    session.log("beacon_getBlock with a crosslink", status["receipts"][0]["crosslink"]["block"]["number"])


def _govern(session: Session, keys: Path) -> None:
    proposed = session.run("gov", "propose", *session.validator, "--parameter", "burn_bp", "--value", "8000")
    session.log("beacon_getStakingOperation", proposed["hash"])
    session.run("gov", "propose", "--validator", "1", "--keys", str(keys), "--pay", "1", "--to", BOB)
    session.log("beacon_getProposals")
    session.run("stake", "commission", *session.validator, "--percent", "20")


def _slash(session: Session, keys: Path) -> None:
    """Sign two conflicting votes with the key of validator 1, and submit them."""
    key = SecretKey(bytes.fromhex(json.loads(keys.read_text())[0]["secret_key"][2:]))
    parameters = session.call("beacon_getParameters")
    domain = (int(parameters["forkVersion"], 16), bytes.fromhex(parameters["genesisRoot"][2:]))
    ballots = [(Instance(0, 0), 1, VoteKind.NOTARIZE, root) for root in (b"\1" * 32, b"\2" * 32)]
    votes = [Vote(*ballot, 1, key.sign(vote_signing_root(*domain, *ballot))) for ballot in ballots]
    session.log("beacon_sendEvidence", "0x" + Evidence(*votes).encode().hex())
    session.end_epoch()
    wait_for("evidence on the beacon chain", lambda: session.call("beacon_getEvidence") or None)
    [evidence] = session.log("beacon_getEvidence")
    session.log("beacon_getBlock with evidence", evidence["beacon"]["number"])
    session.log("beacon_getValidators")


def _delegate(session: Session) -> None:
    session.run("stake", "delegate", "--from", "0", "--validator", "0", "--value", "100")
    call = {"to": STAKING, "data": calldata("delegate(uint32)", 0), "value": hex(COIN)}
    session.send_built(call)
    [delegation] = session.call("beacon_getDelegations", session.account)
    session.send(to=STAKING, data=calldata("undelegate(uint32,uint256)", 0, int(delegation["shares"], 16) // 2))
    session.log("beacon_getDelegations", session.account)
    session.end_epochs_until(lambda stakes: stakes["unbonding"])
    session.log("beacon_getStakes")
    session.log("beacon_getValidatorRewards", "0x0")
    session.log("beacon_getEconomy")
    session.log("beacon_getEconomyHistory")


def _read_chain(session: Session) -> None:
    for name in ("beacon_getHead", "beacon_getCommittees", "shard_getNetwork"):
        session.log(name)
    session.log("shard_getSupply without messages in flight")
    session.log("shard_getPendingReceipts without messages in flight", "0x0", "0x1")
    session.log("beacon_getCrosslinks", "0x0")
    session.log("beacon_getFinality", "0x0")
    session.log("beacon_getFinality for the first committee", "0x0", "0x0")
    session.log("shard_getBalances", session.account)
    session.log("shard_getAccountsPage", "0x1", None, "0x2")
    session.log("beacon_getParameters")


def _upgrade(session: Session) -> None:
    session.run("upgrade", "--rules", "4")
    session.log("beacon_getParameters after an upgrade")
    block = session.send(to=BOB)["blockNumber"]
    wait_for("recorded block", lambda: session.call("shard_getRecordedLoad", block)["blocks"] or None)
    session.log("shard_getRecordedLoad after an upgrade", block)
