"""Runs the commands for contracts, staking and placement, and describes their `--json` output."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from tests.released.devnet import Network, command
from tests.released.outputs import describe_one
from tests.released.results.placement import STAMPER, order
from tests.released.results.session import Session, example, running_dev
from tests.released.results.staking import STAKING, calldata
from tests.released.story import BOB, reverting

SENDER = ("--from", "0")


def describe(folder: Path) -> dict[str, Any]:
    """Run the commands on `dev`, and those that need no network. Return the description of each output."""
    with running_dev(folder, "--rules", "3") as chain:
        outputs = run(chain).outputs
    outputs["init"] = command("init", str(folder / "project"))
    outputs["economy simulate"] = command("economy", "simulate", "--years", "1")
    outputs["scenario list"] = command("scenario", "list")
    return {name: describe_one(output) for name, output in outputs.items()}


def run(network: Network) -> Session:
    """Run the commands on an unused `dev` or network of one node. Fail if one has an unexpected exit code."""
    session = Session(network)
    session.call("evm_setAutomine", True)
    for chapter in (_place, _develop, _retry_job, _mint, _govern, _delegate):
        chapter(session)
    session.show("economy", "--epochs", "2")
    session.show("upgrade", "--rules", "4")
    _validate(session)  # A validator without a node would prevent the upgrade.
    return session


def _place(session: Session) -> None:
    stamper = session.deploy(STAMPER, shard=1)
    order(session, stamper)
    session.show("placement show")
    session.show("placement advise")
    session.show("placement choose", "--uses", stamper)
    session.show("placement simulate", "--move", f"{stamper}=0")
    shop = session.deploy_example("moving/shop")
    session.show("placement apply", *SENDER, "--move", f"{shop}=1", "--epochs", "0")


def _develop(session: Session) -> None:
    artifact = str(example("moving/shop"))
    shop = session.show("deploy", artifact, *SENDER, "--allow-loss")["address"]
    session.show("deploy, on one shard", str(example("callback/orders")), *SENDER, "--shard", "1", "--allow-loss")
    contract = ("--to", shop, "--abi", artifact)
    session.show("call", *contract, "sales", "1")
    session.show("call, with data", "--to", shop, "--data", calldata("answers()"))
    refuser = session.deploy(reverting("closed")[2:], shard=1)
    session.show("call, that reverts", "--to", refuser, "--shard", "1", "--data", "0x", code=1)

    purchase = (*SENDER, *contract, "--to-shard", "1", "--value", "1", "--gas", "200000", "--callback-gas", "50000", "buy", "1")
    session.show("send, as a dry run", *purchase, "--dry-run")
    session.show("send, with a callback", *purchase, "--wait", "finalized")
    session.show("trace", session.first_hash("send, with a callback"), "--abi", artifact)
    refused = (*SENDER, "--to", refuser, "--to-shard", "1", "--value", "1", "--data", "0x01", "--gas", "100000")
    session.show("send, that is refunded", *refused, "--wait", "finalized", code=1)
    session.show("trace, of a refund", session.first_hash("send, that is refunded"))


def _retry_job(session: Session) -> None:
    """Send a Hyperlane message to a contract that reverts. Retry its job before and after a fix of that contract."""
    adapter = session.show("adapter", "hyperlane")
    recipient = session.deploy(reverting("closed")[2:], shard=1)
    dispatch = calldata("dispatch(uint32,bytes32,bytes)", adapter["ids"][1], bytes.fromhex(recipient[2:].zfill(64)), b"hello")
    session.wait_until_final(session.send(to=adapter["address"], data=dispatch, value=10**16)["transactionHash"])
    session.show("jobs")
    session.show("jobs, retried in vain", "--retry", code=1)
    session.call("dev_setCode", recipient, "0x00", shard=1)
    session.show("jobs, retried", "--retry")


def _mint(session: Session) -> None:
    collection = session.show("token deploy, of an NFT", *SENDER, "--nft")["address"]
    minted = session.show("token mint", collection, *SENDER, "--to", "0", "--uri", "ipfs://stone")
    session.show("token balance, of an NFT", collection, "0")
    session.show("token send, of an NFT", collection, *SENDER, "--id", str(minted["id"]), "--to", BOB, "--to-shard", "1")


def _govern(session: Session) -> None:
    proposed = session.show("gov propose", *session.validator, "--parameter", "burn_bp", "--value", "8000")
    session.show("gov list")
    session.show("gov vote", *session.validator, "--proposal", str(proposed["proposal"]))


def _delegate(session: Session) -> None:
    delegator = (*SENDER, "--validator", "0")
    session.show("stake delegate", *delegator, "--value", "100")
    session.send(to=STAKING, data=calldata("delegate(uint32)", 0), value=10**18)
    session.show("stake show", "0")
    session.show("stake settle", *delegator)
    session.show("stake undelegate", *delegator, "--percent", "50")


def _validate(session: Session) -> None:
    keys = ("--keys", str(session.network.folder / "new-validator.json"))
    session.show("stake deposit", *SENDER, "--value", "1000", *keys)
    session.show("stake top-up", *SENDER, "--validator", "1", "--value", "10")
    session.end_epochs_until(lambda stakes: stakes["validators"][1]["stake"] != "0x0")
    session.show("stake commission", "--validator", "1", *keys, "--percent", "20")
    session.show("stake reduce", "--validator", "1", *keys, "--value", "5")
    session.show("stake list")
    session.show("stake leave", "--validator", "1", *keys)
