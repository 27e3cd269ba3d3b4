"""eth_config, which reports a shard's current and next hard fork (EIP-7910)."""

from __future__ import annotations

import zlib

from node.executors.requests.reads import Header
from node.rpc.context import Context
from node.rpc.declarations import shard_method
from node.rpc.errors import require_block
from node.rpc.history import first_block
from node.rpc.params.forms import data
from primitives.forks import OSAKA, PRAGUE, ChainConfig, Fork
from primitives.headers import ShardHeader
from shard.contracts import BEACON_ROOTS, BLOCK_HASHES

_PRECOMPILE_NAMES = {
    0x01: "ECREC", 0x02: "SHA256", 0x03: "RIPEMD160", 0x04: "ID", 0x05: "MODEXP", 0x06: "BN254_ADD", 0x07: "BN254_MUL",
    0x08: "BN254_PAIRING", 0x09: "BLAKE2F", 0x0A: "KZG_POINT_EVALUATION", 0x0B: "BLS12_G1ADD", 0x0C: "BLS12_G1MSM", 0x0D: "BLS12_G2ADD",
    0x0E: "BLS12_G2MSM", 0x0F: "BLS12_PAIRING_CHECK", 0x10: "BLS12_MAP_FP_TO_G1", 0x11: "BLS12_MAP_FP2_TO_G2", 0x100: "P256VERIFY",
}  # fmt: skip
_NO_BLOBS = {"baseFeeUpdateFraction": 5_007_716, "max": 0, "target": 0}
"""The blob schedule of a chain without blobs. Clients divide by `baseFeeUpdateFraction`, so it has Ethereum's value (EIP-7691), not 0."""


@shard_method("eth_config() -> object")
async def config(context: Context, arguments: list[object]) -> object:
    """The current hard fork (at the `latest` block) and the next scheduled fork, if any, with their precompiles (EIP-7910)."""
    chain = context.chain_config
    latest = await _header(context, context.shard().heads().latest.number)
    first = await context.shard().request(Header(0))
    # A forked shard of `shardnet dev` has no block 0.
    genesis = await _header(context, await first_block(context.shard())) if first is None else ShardHeader.decode(first)
    current = chain.fork_at(latest.timestamp, latest.version)
    scheduled = _describe(chain, OSAKA, genesis) if current is PRAGUE and chain.osaka_time is not None else None
    return {"current": _describe(chain, current, genesis), "next": scheduled, "last": scheduled}


async def _header(context: Context, number: int) -> ShardHeader:
    return ShardHeader.decode(require_block(await context.shard().request(Header(number))))


def _describe(chain: ChainConfig, fork: Fork, genesis: ShardHeader) -> dict[str, object]:
    """Return the EIP-7910 object of a fork. A fork that is active at genesis has the activation time 0."""
    time = 0 if fork is chain.fork_at(genesis.timestamp, genesis.version) else chain.osaka_time or 0
    # The fork id of EIP-6122 covers the genesis hash and the times of all later forks up to this one.
    fork_id = zlib.crc32(genesis.hash() + (time.to_bytes(8, "big") if time else b""))
    return {
        "activationTime": time,
        "blobSchedule": _NO_BLOBS,
        "chainId": hex(chain.chain_id),
        "forkId": f"{fork_id:#010x}",
        "precompiles": dict(sorted((_PRECOMPILE_NAMES[int.from_bytes(address, "big")], data(address)) for address in fork.precompiles)),
        "systemContracts": {"BEACON_ROOTS_ADDRESS": data(BEACON_ROOTS), "HISTORY_STORAGE_ADDRESS": data(BLOCK_HASHES)},
    }
