"""The tools and libraries that users of a shardnet network run or import. The daemon itself is the `node` package.

- `shardnet.cli`: the `shardnet` command, also run by `python -m shardnet`.
- `shardnet.apps`: applications that run on a network: bridge, payment channels, rollup and scenarios.
- `shardnet.scenario`: the names that a scenario's script imports from `shardnet.apps`.
- `shardnet.cluster`: generates and supervises local networks.
- `shardnet.dev`: the development network, which runs in one process.
- `shardnet.simulator`: runs many nodes in one process on simulated time.
- `shardnet.testing`: the Python API and pytest plugin for testing applications.
- `shardnet.client`: JSON-RPC client; signs, sends and tracks transactions.

Each layer imports only the layers below it, and packages on one line never import each other (docs/contributing/architecture.md#packages):

    shardnet.cli
    shardnet.apps  shardnet.cluster  shardnet.dev  shardnet.simulator  shardnet.testing
    node  shardnet.client
    consensus  shard  p2p
    primitives

This module imports nothing, so that commands start quickly.
"""
