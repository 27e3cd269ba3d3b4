"""Proves that the search with one second per block would only repeat the search with a frozen clock. The entry point is `proof`.

The *drift* of a block is the number of seconds by which its time in the second search exceeds its time in the first. Each block adds 0 or
1, and `evm_increaseTime` adds nothing. So the drift never falls along an ordering, and never exceeds the ordering's number of blocks.

After the first search, every execution that has read the time runs again in py-evm, which follows the value (`frames`). A word that
depends on the time is its frozen value plus multiples of drifts (`words`). It may be computed with, logged and stored. But every
comparison must have one result for all possible drifts, and it must reach nothing else, such as a hash, a call or an output. A stored word
keeps the drift of its block, so the executions that may load it are followed too.

If all that holds, then by induction over the moves, each ordering takes the same branches, uses the same gas, sends the same messages and
gives the same responses in both searches. Their states differ only in the stored times. So the same checks fail, and the same orderings
end early. Whatever cannot be followed makes the proof fail, which only costs the second search.

Steps and checks cannot be followed, so the proof also fails if one may have seen a time: in a block, a trace, a storage word or an event.
It assumes that they ignore the field `blockTimestamp` of logs and transactions, and the result of `evm_increaseTime`.
"""
