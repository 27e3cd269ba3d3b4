"""Two benchmarks that show, on one machine, how a network grows with its shards.

`shardnet bench scaling` (`benchmarks.scaling.command.scaling`) is bound by the processor. Control groups give every node the same small CPU
share, as if each had its own slow machine. It also compares CPU time per node with and without sampled committees.

`shardnet bench demand` (`benchmarks.scaling.demand_command.demand`) is bound by the gas limit, so it needs no control groups. It sends the
same number of transfers to 1, 2 and 4 shards with small blocks.

Each checks that its bound was the real one, and warns otherwise.
"""
