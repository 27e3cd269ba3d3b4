"""Benchmarks of the node, the engines and the applications. Results are in docs/reference/performance.md.

Run them with `shardnet bench NAME`, `python -m benchmarks NAME` or `make bench`. setup.py copies them into the wheel.

Some benchmarks are functions that return a list of `benchmarks.statistics.Figure`, with optional targets. Those in `benchmarks.rpc` share
one local network. Those in `benchmarks.offline` need none, and the others start their own. The benchmarks in
`benchmarks.__main__.OWN_COMMANDS`, such as `load` and `network`, are instead separate commands with their own options and reports.

A network that a benchmark starts uses a temporary folder and free ports, and is stopped afterwards. Benchmarks without a network mostly
measure CPU time, which other load on the machine affects less than wall time.
"""
