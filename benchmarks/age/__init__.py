"""`shardnet bench age`: checks that using a network costs no more when the network is old.

The entry point is `benchmarks.age.command.age`. It writes the data folder of an old network on simulated time, and keeps a copy at a
tenth of that age. Real nodes then resume copies of both, and the same operations are measured on each.
Only an operation that copies or searches the whole history may cost more on the old network.
"""
