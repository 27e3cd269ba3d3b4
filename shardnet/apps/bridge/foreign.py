"""Examines a chain that is not a shardnet network: whether a bridge can work on it, and when its blocks count as final."""

from __future__ import annotations

import ipaddress
from urllib.parse import urlsplit

from primitives.errors import UserError
from shard.contracts.artefacts import DEPLOYER
from shardnet.client.blocks import block_at
from shardnet.client.rpc import CallRefused, ShardClient, suppress_unless_busy

CONFIRMATIONS_WITHOUT_FINALITY = 64
"""Default number of confirmations on a chain that has no `finalized` block."""
BLS_SIZES = {0x0B: (256, 128), 0x0D: (512, 256), 0x0F: (384, 32), 0x11: (128, 256)}
"""The light client's precompiles (EIP-2537) by address, each with the bytes of a valid input of zeros and of its output."""
NUMBER_PROBE = "0x5f5c505f5f5f5e435f5260205ff3"
"""Creation code that uses TLOAD and MCOPY, as the bridge's contracts do, and returns `block.number`."""


def require_suitable(rpc: ShardClient, name: str) -> None:
    """Raise UserError if this chain cannot run the bridge. On such a chain, bridged coins would get stuck."""
    for address, (size, expected) in BLS_SIZES.items():
        if len(_run(rpc, {"to": f"0x{address:040x}", "data": "0x" + "00" * size})) != expected:
            raise UserError(
                f"{name} lacks the BLS precompiles (EIP-2537), so it cannot verify bridge messages: use a chain with Prague rules"
            )
    before = int(rpc.call("eth_blockNumber"), 16)
    output = _run(rpc, {"data": NUMBER_PROBE})
    if len(output) != 32:
        raise UserError(f"{name} lacks the TLOAD or MCOPY opcode, which the bridge's contracts use: use a chain with Prague rules")
    number = int.from_bytes(output, "big")
    after = int(rpc.call("eth_blockNumber"), 16)
    # Some nodes run a call in the block after the newest.
    if not before <= number <= after + 1:
        mismatch = f"contracts on {name} see block.number {number} in block {after}"
        raise UserError(f"{mismatch}, so a relayer would look for their messages in the wrong blocks: use another chain")
    if rpc.call("eth_getCode", DEPLOYER, "latest") == "0x":
        raise UserError(f"{name} lacks the deployer contract at {DEPLOYER}: deploy Arachnid's deterministic-deployment-proxy first")


def is_shardnet(rpc: ShardClient) -> bool:
    """Return whether the node says that it runs shardnet."""
    return _client_version(rpc).startswith("shardnet/")


def default_confirmations(rpc: ShardClient, url: str) -> int | None:
    """Return the default number of confirmations for a bridge message. None means waiting for the `finalized` block."""
    # anvil mines only on demand, so nothing would ever confirm a message.
    if is_local(url) and _client_version(rpc).startswith("anvil/"):
        return 0
    with suppress_unless_busy():
        if block_at(rpc, "finalized") is not None:
            return None
    return CONFIRMATIONS_WITHOUT_FINALITY


def is_local(url: str) -> bool:
    """Return whether a URL specifies this machine by a loopback address or as localhost."""
    host = urlsplit(url.strip()).hostname or ""
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return host == "localhost"
    return address.is_loopback or address.is_unspecified


def _client_version(rpc: ShardClient) -> str:
    with suppress_unless_busy():
        return str(rpc.call("web3_clientVersion"))
    return ""


def _run(rpc: ShardClient, call: dict[str, str]) -> bytes:
    """Run an `eth_call` and return its output, or empty bytes if the call reverts."""
    try:
        return bytes.fromhex(rpc.call("eth_call", call, "latest")[2:])
    except CallRefused as error:
        if not error.is_revert:
            raise
        return b""
