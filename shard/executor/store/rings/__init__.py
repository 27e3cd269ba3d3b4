"""Stores the ring buffers of EIP-4788 and EIP-2935 as a log of words (docs/contributing/decisions/storage.md).

Every block changes three words of the two rings, and so about 7 kB of trie nodes. A compact database stores only the words. A block that
changes nothing else stores no nodes of the account trie either. The missing nodes stay in memory while their state is recent, and are
rebuilt from the log for an older one. No block is ever executed again.

The entry point is `shard.executor.store.rings.writer.RingWriter`. `log` has the records, `recent` the nodes in memory, `words` finds
an old state's words, and `rebuild` computes its nodes. `reader` joins them with the database for the engine and for peers. `tries` has the
trie operations.

Invariants:

- A state that the log lacks has all of its nodes in the database. Such a state is called *whole*.
- The nodes of all other contracts are always stored, even if a ring has the same ones.
- A stored node does not imply that its children are stored. State sync assumes that, so the log begins only after a crosslinked block.
- An entry is checked against its block's state before it is written, and is in the same batch as that block.
"""
