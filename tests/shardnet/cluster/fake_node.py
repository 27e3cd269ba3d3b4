"""A process that responds like a node, for supervisor tests: `fake_node.py PORT SHARDS BEHAVIOUR GENESIS`."""

import json
import signal
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

PORT, SHARDS, BEHAVIOUR, GENESIS_ROOT = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3], sys.argv[4]
BLOCK = {"number": "0x1", "hash": "0x" + "11" * 32}
GENESIS = {"number": "0x0", "hash": "0x" + "00" * 32}
FINALIZED = GENESIS if BEHAVIOUR == "never-final" else BLOCK


def shard(number: int) -> dict[str, object]:
    pool = {"pending": "0x2", "queued": "0x0"}
    entry = {"shard": hex(number), "chainId": hex(735_700 + number), "baseFeePerGas": "0x7", "pool": pool}
    entry |= {"endpoint": f"/shard/{number}", "hosted": True, "committee": ["0x0"]}
    if number and BEHAVIOUR == "partial":
        return entry | {"hosted": False, "pool": None, "latest": None, "safe": None, "finalized": BLOCK}
    return entry | {"latest": BLOCK, "safe": BLOCK, "finalized": FINALIZED}


NETWORK = {
    "genesisRoot": GENESIS_ROOT or GENESIS["hash"],
    "ready": True,
    "peers": "0x3",
    "shardCount": hex(SHARDS),
    "beacon": {
        "chain": hex(SHARDS),
        "chainId": hex(735_700 + SHARDS),
        "endpoint": "/beacon",
        "head": BLOCK,
        "epoch": "0x4",
        "committee": ["0x0"],
    },
    "shards": [shard(number) for number in range(SHARDS)],
}
EXTRA = b"\x01" + (4).to_bytes(8, "little") + (9).to_bytes(8, "little") + bytes(12)
VALIDATOR = {"publicKey": "0x" + "22" * 48, "feeAddress": "0x" + "33" * 20, "active": True, "votesDue": "0x0", "votesSeen": "0x0"}
HEAD = BLOCK | {"timestamp": "0x1", "proposer": "0x0", "parentRoot": GENESIS["hash"], "stateRoot": GENESIS["hash"], "crosslinks": []}
ANSWERS = {
    "shard_getNetwork": NETWORK,
    "web3_clientVersion": "shardnet/v0.2.0",
    "beacon_getValidators": [
        VALIDATOR | {"index": "0x0", "stake": "0x2", "slashedAt": None},
        VALIDATOR | {"index": "0x1", "stake": "0x1", "slashedAt": "0x7"},
    ],
    "beacon_getParameters": {"genesisRoot": GENESIS_ROOT},
    "shard_getBalances": {"address": "0x" + "11" * 20, "shards": [], "total": hex(5 * 10**18)},
    "beacon_getHead": HEAD | {"epoch": "0x4", "view": "0x5"},
    "eth_getBlockByHash": {"extraData": "0x" + EXTRA.hex()},
}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        calls = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        body = json.dumps([{"jsonrpc": "2.0", "id": call["id"], "result": ANSWERS[call["method"]]} for call in calls]).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        pass


if BEHAVIOUR == "breaks":
    print("first line\nerror: genesis field 'seed': must be 32 bytes", flush=True)
    sys.exit(2)
if BEHAVIOUR == "killed":
    signal.raise_signal(signal.SIGKILL)


def fail(*_: object) -> None:
    print("error: no room on the disk", flush=True)
    sys.exit(1)


signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
signal.signal(signal.SIGUSR1, fail)
print("started", flush=True)
ThreadingHTTPServer(("127.0.0.1", PORT), Handler).serve_forever()
