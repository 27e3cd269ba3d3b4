"""Observability for operators: metrics, logs and health.

The core, the driver and the network report events to `node.monitoring.metrics.NodeMetrics.observe`, which updates a metric and logs the
event. Gauges are read from the core at each scrape. `http_metrics` serves metrics, health, readiness and `node.explorer`. `logs` formats
and writes all log lines, and `health` logs changes in health. `disk` warns before the disk is full, and `clock_offsets` of wrong clocks.

Invariants:

- Logging never blocks the node: lines that do not fit in the queue are dropped and counted.
- Every reported event updates a metric, unless a gauge already reports the same value or it only feeds a warning.
- Each node has its own registry, so several nodes can share a process.
"""
