"""Catching up with peers (docs/reference/protocol/beacon.md#sync-and-restart).

Invariant: an honest node catches up as long as it can reach one honest, synced peer.

- `planner` decides, per chain, between a range of blocks, a state sync and a checkpoint. It also says whether the chain is behind.
- `sources` ranks the peers by what they deliver, and `ranges` verifies and queues their blocks.
- `range_requests` fits ranges to the link, handles the responses and looks for a finalization. `runs` collects the blocks before it.
- `patience`, `search` and `postponement` are the timers for asking another peer, for skipping, and for awaiting skipped blocks.
- `fetch` schedules all requests, and `needs` has their keys.
- `vote_recovery` prevents double votes after data loss, and `older_store` notices such a loss.
"""
