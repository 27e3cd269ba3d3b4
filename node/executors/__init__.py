"""Runs each shard's executor off the event loop, in a child process or in threads (docs/contributing/architecture.md#processes).

The entry point is `node.executors.executor.Executor`. The package `requests` defines its operations, and there are two implementations.
`inline` uses threads. `link` supervises a `child` process (started by `launcher` or `process`) and talks to it via `connection` and `wire`.
In both, `service` passes each request to `handlers`.

Invariants:

- Each request type belongs to one lane. A lane is a bounded queue that one thread serves in order.
- Building and executing blocks has priority: long client calls pause meanwhile, and have a deadline (`gate`).
- No request touches the database while it is closed for a snapshot (`service.DatabaseGuard`).
- A child process that exits is restarted, and so is one that hangs (`probes`, `watchdog`).
- Requests that fail with ExecutorLost may be repeated.
"""
