"""The JSON output and exit codes of commands."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from eth_account import Account

from tests.released import steady
from tests.released.devnet import Network, Told, command
from tests.released.shapes import shape_of
from tests.released.story import CHAIN_ID, FEES

POOL_SENDER_KEY = "0x" + "d2" * 32


def describe(network: Network, proof: dict[str, Any]) -> dict[str, Any]:
    """Run commands on a network, ordered so that each finds the state that it needs. Describe their output."""
    run = network.command
    told = {"up --detach": Told(0, [network.started]), "status": steady.status(network), "balance": run("balance", "1")}
    told["audit"] = run("audit")
    told["logs"] = run("logs", "--lines", "3")
    told["faucet"] = run("faucet", "2", "--wait", "finalized")
    told["send"] = run("send", "--from", "3", "--to", "2", "--value", "1.5")
    told["send to another shard"] = run("send", "--from", "3", "--to", "2", "--value", "1", "--to-shard", "1", "--wait", "finalized")
    told["token deploy"] = run("token", "deploy", "--from", "4", "--name", "Pebble", "--symbol", "PBL", "--supply", "100")
    contract = next(line["address"] for line in told["token deploy"].lines if line["step"] == "deployed")
    told["token send"] = run("token", "send", contract, "--from", "4", "--to", "2", "--amount", "1", "--to-shard", "1")
    told["token balance"] = run("token", "balance", contract, "2")
    told |= _of_operators(network)
    told |= _of_files(network.folder.parent, network.folder / "genesis.json", proof)
    told["unreachable node"] = command("balance", "1", "--rpc", f"http://127.0.0.1:{network.metrics_port}")
    told["refused transaction"] = run("send", "--from", "3", "--to", "2", "--value", "1000000000")
    return {name: describe_one(one) for name, one in told.items()}


def _of_operators(network: Network) -> dict[str, Told]:
    """Run the commands for a node's operator. The pool gets a transaction that waits behind a nonce gap."""
    sender = Account.from_key(POOL_SENDER_KEY)
    network.call("/shard/0", "dev_setBalance", sender.address, hex(10**18))
    fields = {"chainId": CHAIN_ID, "nonce": 5, "gas": 100_000, "to": sender.address, **FEES}
    network.call("/shard/0", "eth_sendRawTransaction", sender.sign_transaction(fields).raw_transaction.to_0x_hex())
    return {
        "pool list": network.command("pool", "list", "--from", sender.address),
        "pool drop": network.command("pool", "drop", "--from", sender.address),
        "pool drop without a selection": network.command("pool", "drop"),
        "can-stop of the only node": network.command("can-stop", "--node", "0", "--timeout", "0"),
    }


def _of_files(folder: Path, genesis: Path, proof: dict[str, Any]) -> dict[str, Told]:
    """Run the commands that need no network."""
    file, empty = folder / "proof.json", folder / "empty"
    file.write_text(json.dumps(proof))
    told = {"verify-receipt": command("verify-receipt", str(file), "--genesis", str(genesis))}
    file.write_text(json.dumps(proof | {"proof": proof["proof"][:-2] + "00"}))
    return told | {
        "verify-receipt of a wrong proof": command("verify-receipt", str(file), "--genesis", str(genesis)),
        "verify-receipt without genesis": command("verify-receipt", str(file), "--genesis", str(empty)),
        "genesis": command("genesis", "--out", str(folder / "new"), "--nodes", "1"),
        "genesis over another": command("genesis", "--out", str(folder / "new")),
        "simulate": command("simulate", "--seed", "1", "--nodes", "1", "--shards", "1", "--views", "1", "--executors", "stand-in"),
        "status without a network": command("status", "--data-dir", str(empty)),
        "unknown command": command("nothing"),
        "unknown flag": command("status", "--nothing"),
        "missing flag": command("send"),
        "wrong setting": command("up", "--nodes", "0", "--data-dir", str(empty)),
    }


def describe_one(told: Told) -> dict[str, Any]:
    """Return the exit code and the fields of all output lines."""
    return {"exit code": told.code, "fields": shape_of(told.lines)}
