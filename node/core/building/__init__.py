"""Shard block building, and scheduling of executor jobs.

`Builder` opens a `PendingBlock` within an `ExecutionBudget`. `ExecutorScheduler` interleaves its build steps with other blocks' execution.
"""
