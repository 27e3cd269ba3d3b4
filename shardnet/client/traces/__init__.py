"""Builds cross-shard call trees for `shardnet trace`, and for `shardnet send` with `--trace` or `--dry-run`.

`mined.trace` takes a transaction hash or message id, gets the transaction and its messages from shard_getOutcome, and adds their calls
from `replays`, and the `totals`. `simulated.simulation_tree` builds such a tree from the result of shard_simulateTransaction. Both use
`calls.CallDecoder`, which identifies contracts and decodes call frames and logs with the project's ABIs. `names` tells contracts
of the same name apart, and `places` and `blame` find the source lines of reverts.
`waiting` waits until a tree is complete, and `rejected` builds the tree of a transaction that failed its gas estimate.

Each `tree.Node` has one line of text, and fields for JSON output. A message is a child of the Outbox call that sent it.
A refund or result is sent by the protocol itself, and is listed after the cross-shard call that caused it.

Adapters are recognized by their code. `job_nodes` adds their jobs to a tree, and `job_watch` follows them while a command waits. Both read
through `job_reader`. A tree is always built complete, and `folding` makes the shorter copy that is printed as text.

The package uses only JSON-RPC, so it works on any network. A tree's messages, lines and depth are limited, and truncations are marked.
"""
