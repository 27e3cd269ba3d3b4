"""What clients can read of a node: the interface that JSON-RPC is written against, and the node's answers."""
