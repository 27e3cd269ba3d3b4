"""Lets states merge although their adapters have different histories (docs/contributing/decisions/explore.md#merging-states-with-adapters).

An adapter stores every job and every sent message for ever, so orderings with equal results still have different state roots. With
`merge_adapter_states`, a shard's key has the digest of `ledger` in place of its root. That digest covers every change of the state except
the ones that it explicitly forgets: finished jobs, sent messages, the ids and order of pending jobs, and the coins that were paid for gas.
The model's states stay real, and the first state with a key stands for all others.

That is sound only while nothing reads what was forgotten. `calls` watches contracts, and `requests` watches steps and checks. Both report
to `forgetting`, and the search then starts again with more in its keys. `adapters` says where the kit's adapters keep their history.
"""
