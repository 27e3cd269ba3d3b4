"""Shard block building, and scheduling of executor jobs.

`Builder` creates a `PendingBlock`, whose CPU time `ExecutionBudget` limits. `ExecutorScheduler` alternates building and block execution.
"""
