"""Sends calls to peers (`routing`), and keeps their answers and this node's own consistent. `node.peers.forwarding` chooses the peer."""
