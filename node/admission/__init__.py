"""Transaction admission: the only path by which user transactions enter a pool.

The entry point is `node.admission.submission.Admission`. It takes transactions from JSON-RPC, gossip, undone blocks, the `journal`
and the file saved at shutdown. Each shard queues them fairly by source (`queue`), decodes them and recovers their senders (`stateless`),
checks them against the senders' accounts (`senders`), and hands them to the core in batches.

Invariants:

- Every queue is bounded. On overflow, clients get "busy" and gossip is dropped and counted.
- A batch is checked against the current final head: nothing awaits between the account check and the pool.
- A client gets a hash only once its transaction is on disk.
- Large batches of signatures are recovered in a separate process, and wait for consensus (`precedence`), so they do not delay votes.
"""
