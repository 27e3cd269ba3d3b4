"""Shard block building, and scheduling of executor jobs.

`Builder` creates a `PendingBlock`. `ExecutionBudget` limits its CPU time, and `CodeGasLimit` its work for slower validators.
`ExecutorScheduler` alternates building and block execution. `LongViews` decides which blocks have time for slow transactions.
"""
