"""Shard block building, and scheduling of executor jobs.

`Builder` creates a `PendingBlock`. `ExecutionBudget` limits its CPU time. `ExecutorScheduler` alternates building and block execution.
`LongViews` decides which blocks have time for slow transactions.
"""
