"""Where things are in the arena.

The regions are large enough for any transaction of 150,000,000 gas, the gas limit of `shardnet up`. The exception is `CODES`, which
suffices for 30,000,000 gas, or for 15,000,000 with Amsterdam's larger contracts. A message that fills one ends with `Step.LIMIT`.
"""

from __future__ import annotations

from shard.engine.native.machine.records import Block, Frame, Pair, PriceTable, Registers, Rule, Start
from shard.engine.native.subset import ARENA_BYTES

_KIB = 1024
_MIB = 1024 * _KIB

WORD_BYTES = 32
DEPTH_MAX = 1024
STACK_ITEMS_MAX = 1024
BLOCK_HASHES_MAX = 256
MEMORY_BYTES_MAX = 1024 * _MIB
"""A frame that needs more memory runs out of gas. It equals the reference engine's limit."""
FRAME_MEMORY_BYTES_MAX = 32 * _MIB
"""Most memory of one frame in the native interpreter. It costs 2 billion gas. Beyond it, the reference engine runs the message."""
SLICE_GAS = 100_000
"""Gas after which the native interpreter lets the time limit be checked and other threads run. That takes at most about a millisecond."""
ACCOUNT_BUCKET_BITS = 14
SLOT_BUCKET_BITS = 16

REGISTERS = Registers(0)
START = Start(1 * _KIB)
BLOCK = Block(2 * _KIB)
PRICES = PriceTable(3 * _KIB)
SPONGE = 4 * _KIB
"""The 25 lanes of Keccak's state."""
LAST_BLOCK = SPONGE + 256
"""The padded end of the input of Keccak."""
ROUND_CONSTANTS = LAST_BLOCK + 256
PUSH_MASKS = 5 * _KIB
"""For each size from 0 to 32 bytes, the word whose lowest bytes are set."""
WARM_PRECOMPILES = 7 * _KIB
"""One byte for each address below `PRECOMPILE_ADDRESS_END`. It is 1 if the fork has a precompile there."""
PRECOMPILE_ADDRESS_END = 1024
RULES = 8 * _KIB
PAIRS = RULES + 256 * Rule.SIZE
PAIRS_MAX = 64
"""Number of (caller, callee) pairs in the native interpreter's call statistics. It equals the reference engine's limit."""
FRAMES = PAIRS + PAIRS_MAX * Pair.SIZE

ACCOUNT_BUCKETS = 1 * _MIB
SLOT_BUCKETS = ACCOUNT_BUCKETS + (8 << ACCOUNT_BUCKET_BITS)
STORAGES = 2 * _MIB
STORAGES_END = 4 * _MIB
STACK = STORAGES_END
ACCOUNTS = STACK + (DEPTH_MAX + 2) * STACK_ITEMS_MAX * WORD_BYTES
ACCOUNTS_END = ACCOUNTS + 24 * _MIB
SLOTS = ACCOUNTS_END
SLOTS_END = SLOTS + 224 * _MIB
JOURNAL = SLOTS_END
JOURNAL_END = JOURNAL + 72 * _MIB
LOGS = JOURNAL_END
LOGS_END = LOGS + 48 * _MIB
TRACE = LOGS_END
TRACE_END = TRACE + 64 * _MIB
RETURNED = TRACE_END
"""The output of the frame that has ended last. Only its caller can read it, so one buffer serves all frames."""
BLAKE2_WORDS = RETURNED
"""The 16 working words of BLAKE2b. It runs only on an arena without a message, so it can borrow this region."""
BLAKE2_SCHEDULE = BLAKE2_WORDS + 16 * 8
"""The 16 words of BLAKE2b's message, once for each round of the schedule, in that round's order."""
MEMORY = RETURNED + FRAME_MEMORY_BYTES_MAX
MEMORY_END = MEMORY + 152 * _MIB
CODES = MEMORY_END
CODES_END = ARENA_BYTES

assert FRAMES + (DEPTH_MAX + 2) * Frame.SIZE <= ACCOUNT_BUCKETS
assert SLOT_BUCKETS + (8 << SLOT_BUCKET_BITS) <= STORAGES
