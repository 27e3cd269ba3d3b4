"""`shardnet bench soak`, or `make soak`: checks that memory and restart time do not grow with the chain.

The entry point is `benchmarks.soak.command.soak`. Real node processes run under a steady load, while committees change every epoch.
The soak samples their memory, copies their folders after 10 % of the run and at its end, and audits the supply. It then times restarts
of both copies alternately, so that other work on the machine affects both alike.

Progress is counted in blocks of the shortest chain, never in seconds. A slow machine makes the run longer, and changes nothing else.
"""
