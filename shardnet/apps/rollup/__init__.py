"""Optimistic rollups that settle on a shard.

| file | job |
|---|---|
| `ledger.py` | the rollup's blocks, each judged here |
| `contract.py` | the contract `shard/contracts/kit/rollup.vy`: deposits, posted batches, and transactions to it |
| `follower.py` | compares what is posted with the ledger, challenges what is false, and settles |
| `chain.py` | executor and pool of a sequencer |
| `backend.py` | what JSON-RPC asks of a sequencer |
| `sequencer.py` | makes blocks and posts them |
"""
