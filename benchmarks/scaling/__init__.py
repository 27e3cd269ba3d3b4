"""`shardnet bench scaling`: measures how throughput grows with the number of shards, on one machine.

The entry point is `benchmarks.scaling.command.scaling`. Control groups give every node the same small CPU share, as if each had its own
slow machine. It also compares CPU time per node with and without sampled committees.
"""
