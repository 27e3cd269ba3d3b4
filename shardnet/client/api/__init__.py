"""Typed readers for shardnet's own JSON-RPC methods. Each function calls one method, and returns its result as a record.

The records are declared in `primitives.api`, and the modules here are divided into the same subjects. `reading` validates the results.
`explore` and `held` serve methods that only `dev` has. `views` reads many numbers of a contract with one `eth_call`.
A command that prints a node's result with `--json` prints the raw result, because decoding drops the fields that a newer node has added.
"""
