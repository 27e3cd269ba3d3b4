"""Simulates networks whose links have a bandwidth (docs/contributing/long-runs.md#slow-links).

Any `World` gets such links with `world.transport = LimitedTransport(world, bandwidth_of)`. `wires` shares each node's bandwidth between its
connections, `connection` orders the messages of one, and `download` applies the daemon's deadlines to a request.
`script.run_slow_links` simulates one seed, whose network and loads `plan` draws.
"""
