"""Peer-to-peer networking: gossip topics, wire messages, rate limits and peer scoring.

The entry point is `p2p.adapter.host.Network`, built on libp2p. `p2p.network` defines its events, errors and settings.
The node publishes and subscribes to the `topics`, and sends the requests that `messages` defines. Inbound traffic must pass the `limits`
and decode before it reaches the node as an event. Violations lower the peer's score (`scoring`).

Invariants:
- Only `p2p.adapter` imports libp2p. `node_key` reads and writes key files. `hosts` and `resolving` open the ports of all servers.
  The other modules are pure, and the simulator uses them too.
- Every queue and message has a bound. A hostile peer can lose only its own connection.
- This package checks the form of messages. It knows no consensus or execution rules.
"""
