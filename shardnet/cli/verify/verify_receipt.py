"""`shardnet verify-receipt`: verifies a proof from `shard_getReceiptProof` offline."""

from __future__ import annotations

import sys
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import click

from consensus.beacon.receipt_proof import PROOF_BYTES_MAX, SentReceipt, verify_receipt_proof
from node.hosting.genesis import load_genesis
from primitives.errors import InvalidProof, ProofReason, UserError
from primitives.receipts import CrossShardReceipt
from primitives.support.json_files import MALFORMED, parse_json
from primitives.support.texts import decode_text
from shardnet.cli.option_types import UserPath
from shardnet.cli.options import as_json, print_json
from shardnet.client.format import coins_text, show_coins

STANDARD_INPUT = Path("-")
PROOF_FILE_BYTES_MAX = 2 * PROOF_BYTES_MAX + 65_536
"""Size limit of a proof file: the largest proof in hexadecimal, plus room for the surrounding JSON."""
_ERROR_CHARACTERS_MAX = 500
_TEXT_STARTS = b'{"0 \t\r\n\xef\xff\xfe'
"""Bytes with which a proof file in JSON or hex can start, including byte-order marks. A file that starts otherwise is read as binary."""


@click.command("verify-receipt", epilog="Example: shardnet verify-receipt proof.json --genesis genesis.json")
@click.argument("file", type=UserPath(exists=True, dir_okay=False, allow_dash=True, path_type=Path))
@click.option("--genesis", required=True, type=UserPath(dir_okay=False, path_type=Path), help="Genesis file of the network.")
@as_json
def verify_receipt(file: Path, genesis: Path, as_json: bool) -> int:
    """Check offline that a message between shards was sent and is final.

    FILE holds the response of shard_getReceiptProof, its result, or just the proof, in binary or as 0x and hex digits. Use - for standard
    input. Exit codes: 0 valid, 1 invalid, 2 wrong genesis file or option.
    """
    network = load_genesis(genesis)
    encoded, document = read_proof(file)
    name = _name(file)
    try:
        proven = verify_receipt_proof(encoded, network)
    except InvalidProof as error:
        if error.reason is ProofReason.MALFORMED:
            raise UserError(f"{name} is not a proof ({error.message}): save the response of shard_getReceiptProof unchanged") from error
        raise UserError(f"{name} is not a valid proof for the network of {genesis}: {error.message or error.reason.code}") from error
    for field, value in document.items():
        if value != _claims(proven).get(field, value):
            raise UserError(f"{name} is inconsistent: its field {field} is {value}, but the proven value is {_claims(proven)[field]}")
    if as_json:
        print_json(_report(proven))
    else:
        _print_report(proven)
    return 0


def read_proof(file: Path) -> tuple[bytes, dict[str, Any]]:
    """Return the encoded proof in a file, and the JSON fields that accompany it. Raise `UserError` if the file holds no proof."""
    name = _name(file)
    with nullcontext(sys.stdin.buffer) if file == STANDARD_INPUT else file.open("rb") as source:
        # Limit the read: a pipe or device has no known size and may never end.
        content = source.read(PROOF_FILE_BYTES_MAX + 1)
    if len(content) > PROOF_FILE_BYTES_MAX:
        raise UserError(f"{name} is not a proof: it has over {PROOF_FILE_BYTES_MAX} bytes")
    if not content or content[0] not in _TEXT_STARTS:
        return content, {}
    try:
        text = decode_text(content).strip()
        document = text if text.startswith("0x") else parse_json(text)
        if isinstance(document, dict) and "error" in document:
            raise UserError(f"{name} holds an error instead of a proof: {_error_text(document['error'])}")
        if isinstance(document, dict) and "result" in document:
            document = document["result"]
        if isinstance(document, str):
            document = {"proof": document}
        if not isinstance(document, dict) or not str(document["proof"]).startswith("0x"):
            raise ValueError
        return bytes.fromhex(document["proof"][2:]), {name: value for name, value in document.items() if name != "proof"}
    except MALFORMED as error:
        raise UserError(f"{name} holds no proof: save the response of shard_getReceiptProof unchanged") from error


def _name(file: Path) -> str:
    return "the standard input" if file == STANDARD_INPUT else str(file)


def _error_text(error: object) -> str:
    return str(error.get("message", error) if isinstance(error, dict) else error)[:_ERROR_CHARACTERS_MAX]


def _claims(proven: SentReceipt) -> dict[str, str]:
    """Return a verified receipt's id, source, destination and nonce, for comparison with what the proof file claims."""
    receipt = proven.receipt
    return {
        "id": "0x" + proven.id.hex(),
        "source": hex(receipt.source),
        "destination": hex(receipt.destination),
        "nonce": hex(receipt.nonce),
    }


def _fields(receipt: CrossShardReceipt) -> dict[str, Any]:
    return {
        "source": receipt.source,
        "destination": receipt.destination,
        "nonce": receipt.nonce,
        "kind": receipt.kind,
        "sender": "0x" + receipt.sender.hex(),
        "to": "0x" + receipt.to.hex(),
        "amount": str(receipt.amount),
        "gas_limit": receipt.gas_limit,
        "fee": str(receipt.fee),
        "refund_to": "0x" + receipt.refund_to.hex(),
        "data": "0x" + receipt.data.hex(),
    }


def _report(proven: SentReceipt) -> dict[str, Any]:
    return {
        "ok": True,
        "id": "0x" + proven.id.hex(),
        "receipt": _fields(proven.receipt),
        "shard_block": {"number": proven.shard_block.number, "hash": "0x" + proven.shard_block.hash().hex()},
        "beacon_block": {
            "number": proven.beacon_block.height,
            "root": "0x" + proven.beacon_root.hex(),
            "timestamp": proven.beacon_block.timestamp,
        },
        "final_block": proven.final_block.height,
        "committees": proven.committees,
        **({"long_form": True} if proven.is_long else {}),
    }


def _print_report(proven: SentReceipt) -> None:
    receipt = proven.receipt
    click.echo(f"message 0x{proven.id.hex()} was sent and is final")
    click.echo(f"  message {receipt.nonce} from shard {receipt.source} to shard {receipt.destination}, kind {receipt.kind}")
    click.echo(f"  0x{receipt.sender.hex()} to 0x{receipt.to.hex()}: {coins_text(receipt.amount)}, {show_coins(receipt.fee)} for gas")
    click.echo(f"  sent up to block {proven.shard_block.number} of shard {receipt.source} (0x{proven.shard_block.hash().hex()})")
    final = f"final with block {proven.final_block.height}"
    click.echo(f"  recorded by beacon block {proven.beacon_block.height} (0x{proven.beacon_root.hex()}), {final}")
    later = f"{proven.committees} committees, each named by the one before"
    whose = "the committee in the genesis file" if proven.committees == 1 else later
    click.echo(f"  rests on more than two thirds of the stake of {whose}")
    if proven.is_long:
        click.echo(f"  this long proof also trusts the committee of shard {receipt.source} to have crosslinked the same message")
