"""`shardnet bench load`: sends pre-signed transactions as fast as a network accepts them, and counts those that succeed.

The entry point is `benchmarks.load.command.load`. A run plans a `workload`, signs it in the worker processes of a `fleet`, funds the
senders, and sends it while `watching` the blocks. Signing and funding happen before the clock starts. A run that grows the state
is sent in three parts, to compare its first and last `tenths`.
"""
