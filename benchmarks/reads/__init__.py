"""`shardnet bench reads`: the server's CPU time for common JSON-RPC reads, beside anvil or another installation.

`benchmarks.reads.chain` fills each server with the same transactions, and `benchmarks.reads.cases` derives the requests and their correct
results from those transactions. `benchmarks.reads.server` sends the requests, and `benchmarks.reads.command` lets the servers take turns.
"""
