"""Payment channels between accounts on any shards (docs/apps/payments.md). Parties exchange signed vouchers, and the chain only settles.

Entry points are `party.Party`, which opens channels, pays, forwards and closes, and `watchtower.Watchtower`, which claims and settles on
chain before deadlines pass. A payment is checked by `rules`, signed as `terms` defines, saved in `store` and sent over HTTP by `wire`.
`home` talks to the contract, `shard/contracts/kit/payments.vy`, on the shard that holds the deposits, and `following` keeps the store in
step with that chain. `duties` decides which transactions are due, and `agenda` runs them by deadline. A payment through an intermediary
(hub) uses a hash lock on each hop, and the hub's incoming lock outlasts its outgoing one.

A voucher is on disk before it is sent or acknowledged. Its total never falls, and only deposits in final blocks count. Every request is
safe to repeat. Once a channel is closing, no vouchers are signed or accepted, so the voucher claimed on chain stays the newest.
"""
