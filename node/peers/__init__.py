"""The node's request-response protocols with its peers, on top of `p2p`.

`node.peers.serving.Server` handles all incoming requests: status, blocks, certificates, receipts and state sync.
`discovery` exchanges the peer addresses that `addresses` keeps. `forwarding` sends JSON-RPC calls for shards hosted
elsewhere to a peer, and serves such calls for others. `holders` tracks which peers have old blocks.

`greeter` greets each new peer before the core hears of it. `restores` decides whether that peer shares this node's history, from the facts
in `peer_history`. `key_check` keeps a starting node from voting while another node uses its keys.

Invariants:

- An empty response means "not available here", and the requester tries another peer.
- Responses have bounded size, and a peer that sends a malformed one is penalized.
- Only crosslinked receipts are served, because others may still be undone.
"""
