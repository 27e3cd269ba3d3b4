"""A rollup for payments whose batches come with a validity proof (docs/apps/zk.md).

Entry points are `operator.run`, which proves and posts batches, and `wallet.Wallet`, which acts for a user. `rules` has the ledger and the
circuit, and `proving` generates Groth16 proofs in a child process. `contract` is the client of `shard/contracts/kit/zk_rollup.vy`.

Deposits and forced withdrawals wait in the contract's queue. Transfers and withdrawals are signed, and reach the operator through `api`.
The operator's `pool` checks each one and syncs it to disk before acknowledging it. The operator proves a batch of queued and signed
operations, and the contract verifies the proof and pays the withdrawals in the same transaction.

The contract stores every operation, so a `replica` rebuilds all accounts from the shard's current state. It needs no logs or old blocks,
and it checks its result against the contract's root. The operator and the users work from such a replica. So the operator stores only its
proving key and its pool, and users store nothing.
"""
