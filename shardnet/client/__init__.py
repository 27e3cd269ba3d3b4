"""Client library for a running network: calls nodes over JSON-RPC, and signs, sends and tracks transactions.

`rpc.Client` holds one connection to a node, and `rpc.ShardClient` addresses one shard through it. `sender.TransactionSender` signs, sends
and waits for receipts. `tracker.TransactionTracker` builds on both: it builds a transaction (`outbox`), sends it, and reports each stage up
to finality, including the delivery of a message on another shard. `fees` explains and outbids stuck transactions, `staking`
signs validators' staking and governance requests, and `format` and `hints` produce text for users. `scripts` runs forge scripts.

`sent` keeps a command waiting through temporary errors once it has sent a transaction, and words the error if it must end.

Four modules serve long-running applications: `blocks` finds final blocks, `binding` detects resets and reorgs, `logs` queries logs, and
`submitter` gets transactions mined despite rising fees and restarts.

This package imports neither the daemon nor the command line, and never prints. Only `sender` signs transactions. Every command imports
parts of it, so slow libraries such as `eth_account` are imported inside functions. Expected failures raise `primitives.errors.UserError`.
"""
