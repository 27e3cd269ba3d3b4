"""Shard block building, and scheduling of executor jobs.

`Builder` creates a `PendingBlock`, within the `Limits` of the shard's production policy. `ExecutorScheduler` alternates building and block
execution. `LongViews` decides which blocks have time for slow transactions.
"""
