"""A fake anvil. It accepts anvil's options, serves the few methods that a load run calls, and executes only transfers."""

from __future__ import annotations

import argparse
import json
import sys
import threading
import time
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from shard.transactions import decode_transaction, recover_sender

ROOT = Path(__file__).parents[3]
OPTIONS = ("--port", "--chain-id", "--block-time", "--gas-limit", "--mnemonic", "--accounts", "--balance", "--cache-path")
REVERTING_VALUE = 13
"""Wei of a transfer that fails in its block."""


class Chain:
    """Mines the received transactions at a fixed interval."""

    def __init__(self, chain_id: int, gas_limit: int) -> None:
        self.chain_id, self.gas_limit = chain_id, gas_limit
        self.blocks: list[list[dict[str, Any]]] = [[]]
        self.pending: list[dict[str, Any]] = []
        self.nonces: Counter[str] = Counter()
        self.lock = threading.Lock()

    def mine(self) -> None:
        with self.lock:
            block, self.pending = self.pending, []
            self.blocks.append(block)
            for transaction in block:
                self.nonces[transaction["from"]] += 1

    def answer(self, method: str, parameters: list[Any]) -> Any:
        if method == "eth_chainId":
            return hex(self.chain_id)
        if method == "eth_blockNumber":
            return hex(len(self.blocks) - 1)
        if method == "eth_getBalance":
            return hex(10**27)
        if method == "eth_getTransactionCount":
            return hex(self.nonces[parameters[0]])
        if method == "eth_getBlockByNumber":
            number = len(self.blocks) - 1 if parameters[0] == "latest" else int(parameters[0], 16)
            hashes = [transaction["transactionHash"] for transaction in self.blocks[number]]
            return {"number": hex(number), "gasUsed": hex(21_000 * len(hashes)), "transactions": hashes}
        if method == "eth_getTransactionReceipt":
            return next((receipt for block in self.blocks for receipt in block if receipt["transactionHash"] == parameters[0]), None)
        if method == "eth_sendRawTransaction":
            return self.take(bytes.fromhex(parameters[0][2:]))
        raise LookupError(method)

    def take(self, raw: bytes) -> str:
        transaction = decode_transaction(raw)
        assert transaction.chain_id == self.chain_id
        name, status = "0x" + transaction.hash.hex(), hex(transaction.value != REVERTING_VALUE)
        sender = "0x" + recover_sender(transaction).hex()
        with self.lock:
            self.pending.append({"transactionHash": name, "status": status, "logs": [], "from": sender})
        return name


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    chain: Chain

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        answer = [self.entry(call) for call in request] if isinstance(request, list) else self.entry(request)
        body = json.dumps(answer).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def entry(self, call: dict[str, Any]) -> dict[str, Any]:
        head = {"jsonrpc": "2.0", "id": call["id"]}
        try:
            return head | {"result": self.chain.answer(call["method"], call["params"])}
        except LookupError:
            return head | {"error": {"code": -32601, "message": "Method not found"}}

    def log_message(self, format: str, *args: object) -> None:
        """Suppress the request log."""


def install(folder: Path) -> str:
    """Write the executable and return its path."""
    program = folder / "anvil"
    program.write_text(f"#!/bin/sh\nPYTHONPATH='{ROOT}' exec '{sys.executable}' -m {__name__} \"$@\"\n")
    program.chmod(0o755)
    return str(program)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--quiet", action="store_true")
    for option in OPTIONS:
        parser.add_argument(option, required=True)
    given = parser.parse_args()
    Handler.chain = Chain(int(given.chain_id), int(given.gas_limit))
    server = ThreadingHTTPServer(("127.0.0.1", int(given.port)), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    while True:
        time.sleep(float(given.block_time))
        Handler.chain.mine()


if __name__ == "__main__":
    main()
