"""Each transcript in docs/guide/wallets.md equals its script's output on a live network."""

import os
import re
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest
from eth_abi import encode

from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from tests.e2e.accounts import known_account, next_nonce, sign
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT, NodeCluster, wait_for
from tests.e2e.serving.test_calls import ORDERS, receipt_of

SCRIPTS = ROOT / "docs" / "wallets"
SECONDS_MAX = 120.0
SHOP_INIT = "0x60328060095f395ff360203614600a575f5ffd5b63637ed92460e01b5f526020604060045f615a025afa505f355f523460205260605fa060605ff3"
"""A contract that reverts unless its call data has 32 bytes. It logs and returns that word, the value, and `Inbox.thisShard()`."""


def transcript(script: str) -> str:
    """Return the output that the guide documents for a script."""
    page = "".join((ROOT / "docs" / "guide" / name).read_text() for name in ("wallets.md", "development-chain.md"))
    found = re.search(rf"^```console\n\$ [^\n]*/{re.escape(script)}\n(.*?)^```", page, re.MULTILINE | re.DOTALL)
    assert found is not None
    return found[1]


def printed(cluster: NodeCluster, *command: str, environment: Mapping[str, str] | None = None) -> str:
    # Use one node, as the guide does. Another node may see a block slightly later.
    words = [*command, cluster.options.url(1, 0), cluster.options.url(1, 1)]
    done = subprocess.run(words, cwd=ROOT, env=environment, capture_output=True, text=True, timeout=SECONDS_MAX, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def forge_environment(folder: Path) -> dict[str, str]:
    """Return an environment in which forge is on the PATH and writes its files to `folder`. Skip the test if forge is missing."""
    require_installed("forge", *(PACKAGES / name for name in (".bin/cast", ".bin/forge", "solc")))
    left = {f"FOUNDRY_{name}": str(folder / name.lower()) for name in ("OUT", "CACHE_PATH", "BROADCAST")}
    return {**os.environ, **left, "PATH": f"{PACKAGES / '.bin'}:{os.environ['PATH']}"}


def test_web3_wallet_script_prints_its_documented_transcript(cluster: NodeCluster) -> None:
    assert printed(cluster, sys.executable, "-W", "error", "docs/wallets/web3_transfer.py") == transcript("web3_transfer.py")


@pytest.mark.parametrize("library", ["ethers", "viem"])
def test_javascript_wallet_script_prints_its_documented_transcript(cluster: NodeCluster, library: str) -> None:
    require_installed(library, PACKAGES / library)
    assert printed(cluster, "node", f"docs/wallets/{library}.mjs") == transcript(f"{library}.mjs")


def test_cast_script_prints_its_documented_transcript(cluster: NodeCluster) -> None:
    require_installed("cast", PACKAGES / ".bin" / "cast")
    environment = {**os.environ, "PATH": f"{PACKAGES / '.bin'}:{os.environ['PATH']}"}
    assert printed(cluster, "docs/wallets/cast.sh", environment=environment) == transcript("cast.sh")


def test_cast_replays_a_transaction_in_a_block_with_a_delivery(cluster: NodeCluster) -> None:
    require_installed("cast", PACKAGES / ".bin" / "cast")
    source, target, sender, other = cluster.client(0, 1), cluster.client(0, 0), known_account(6), known_account(7)
    looked_at = 0

    def found() -> str | None:
        nonlocal looked_at
        cross = {"to": "0x" + OUTBOX.hex(), "value": 1, "gas": 300_000, "data": OUTBOX_CONTRACT.encode_call("transfer", 0, sender.address)}
        source.call("eth_sendRawTransaction", sign(sender, 735_701, next_nonce(source, sender), **cross))
        target.call("eth_sendRawTransaction", sign(other, 735_700, next_nonce(target, other), to=sender.address, value=1))
        newest = int(target.call("eth_blockNumber"), 16)
        for number in range(max(looked_at, newest - 20), newest + 1):
            transactions = target.call("eth_getBlockByNumber", hex(number), True)["transactions"]
            delivered = [one for one in transactions if "receiptId" in one]
            if delivered and len(delivered) < len(transactions):
                return str(transactions[-1]["hash"])
        looked_at = newest + 1
        return None

    replayed = wait_for("block with a delivery and a transfer", found)
    command = [str(PACKAGES / ".bin" / "cast"), "run", replayed, "--rpc-url", cluster.options.url(0, 0)]
    assert "successfully executed" in subprocess.run(command, capture_output=True, text=True, timeout=SECONDS_MAX, check=False).stdout


def test_cast_replays_both_the_delivery_of_a_cross_shard_call_and_its_callback(cluster: NodeCluster) -> None:
    require_installed("cast", PACKAGES / ".bin" / "cast")
    account, clients = known_account(6), [cluster.client(0, shard) for shard in (0, 1)]

    def send(shard: int, **fields: Any) -> Any:
        raw = sign(account, 735_700 + shard, next_nonce(clients[shard], account), gas=2_000_000, **fields)
        return receipt_of(clients[shard], clients[shard].call("eth_sendRawTransaction", raw))

    def called_back() -> Any:
        status = clients[0].call("shard_getCrossShardTransaction", sent["transactionHash"])["receipts"][0]
        return status if status["callback"]["outcome"] and status["delivery"] else None

    orders, shop = send(0, data=ORDERS["bytecode"])["contractAddress"], send(1, data=SHOP_INIT)["contractAddress"]
    kinds = ("uint32", "address", "uint64", "bytes")
    order = keccak256(f"order({','.join(kinds)})".encode())[:4] + encode(kinds, (1, shop, 100_000, b"\x07" * 32))
    sent = send(0, to=orders, data="0x" + order.hex(), value=COIN // 100)
    status = wait_for("the callback", called_back)
    assert (status["callback"]["callSucceeded"], status["callback"]["outcome"]) == (True, "success")
    for shard, step in ((1, "delivery"), (0, "callback")):
        name = status[step]["transactionHash"]
        log = receipt_of(clients[shard], name)["logs"][0]
        command = [str(PACKAGES / ".bin" / "cast"), "run", name, "--disable-labels", "--rpc-url", cluster.options.url(0, shard)]
        offline = {**os.environ, "FOUNDRY_OFFLINE": "true"}
        ran = subprocess.run(command, env=offline, capture_output=True, text=True, timeout=SECONDS_MAX, check=False)
        assert "successfully executed" in ran.stdout, ran.stdout + ran.stderr
        assert log["data"] in ran.stdout, "the replay logs what the delivery logged"
    for client in clients:
        client.close()


def test_forge_script_prints_its_documented_transcript(cluster: NodeCluster, tmp_path: Path) -> None:
    environment = forge_environment(tmp_path)
    assert printed(cluster, "docs/wallets/forge/flow.sh", environment=environment) == transcript("flow.sh")


def test_code_quoted_in_the_wallet_guide_appears_in_the_scripts() -> None:
    page = (ROOT / "docs" / "guide/wallets.md").read_text()
    scripts = "".join(path.read_text() for path in SCRIPTS.glob("*.mjs"))
    quoted = re.findall(r"^```js\n(.*?)^```", page, re.MULTILINE | re.DOTALL)
    assert quoted
    assert [text for text in quoted if text not in scripts] == []
