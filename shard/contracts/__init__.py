"""The system contracts as genesis code: Outbox and Inbox (PROTOCOL 6), and those of EIP-4788 and EIP-2935."""

from __future__ import annotations

from primitives.types import Address
from shard.contracts.artefacts import artefact

SYSTEM_ADDRESS = Address(bytes.fromhex("fffffffffffffffffffffffffffffffffffffffe"))
"""Caller of system calls (EIP-4788); it has no account."""
OUTBOX = Address(0x5A01.to_bytes(20, "big"))
INBOX = Address(0x5A02.to_bytes(20, "big"))
DEVELOPER = Address(0x5A03.to_bytes(20, "big"))
"""No contract: the account that a developer's operations come from and go to (shard/operations.py)."""
REPLAY = Address(0x5A05.to_bytes(20, "big"))
"""Judges blocks of rollups (shard/rollup)."""
REPLAY_OPCODE = 0x0D
"""The code of that account. The instruction exists nowhere else."""
MOVER = Address(0x5A06.to_bytes(20, "big"))
ACCOUNTS = Address(0x5A07.to_bytes(20, "big"))
"""Changes accounts for Mover (shard/moving/stubs.py)."""
CLOSED = 1 << 255
"""Bit of a channel's terms in Outbox: the channel refuses `transfer`, `send` and `sendWithCallback`."""
RETURN_CLOSED = 1 << 254
"""Likewise: it refuses `sendWithCallback`, because the channel that results come back on is closed."""

BEACON_ROOTS = Address(bytes.fromhex("000f3df6d732807ef1319fb7b8bb8522d0beac02"))
BEACON_ROOTS_CODE = bytes.fromhex(
    "3373fffffffffffffffffffffffffffffffffffffffe14604d57602036146024575f5ffd5b5f35801560495762001fff810690815414603c575f5ffd5b62001f"
    "ff01545f5260205ff35b5f5ffd5b62001fff42064281555f359062001fff015500"
)
"""EIP-4788, section "Bytecode"."""
BLOCK_HASHES = Address(bytes.fromhex("0000f90827f1c53a10cb7a02335b175320002935"))
BLOCK_HASHES_CODE = bytes.fromhex(
    "3373fffffffffffffffffffffffffffffffffffffffe14604657602036036042575f35600143038111604257611fff81430311604257611fff9006545f5260205f"
    "f35b5f5ffd5b5f35611fff60014303065500"
)
"""EIP-2935, section "Bytecode"."""

OUTBOX_CONTRACT = artefact("outbox")
"""Its interface and storage are those of all versions of the rules; its code is that of the newest."""
OUTBOX_CODES = {1: artefact("outbox_v1").code, 2: OUTBOX_CONTRACT.code}
"""By version of the rules."""
INBOX_CONTRACT = artefact("inbox")
STAKING_CONTRACT = artefact("staking")
"""From version 2 of the rules on."""
MOVER_CONTRACT = artefact("mover")
"""Likewise."""
