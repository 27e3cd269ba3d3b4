"""Payment channels between accounts of any shards: two parties pay each other with signed vouchers, and the chain only settles.

| file | job |
|---|---|
| `terms.py` | terms, vouchers, locks and their signatures, as the contract `shard/contracts/kit/payments.vy` checks them |
| `rules.py` | what a party accepts and what it may pay; pure |
| `store.py` | what a party must not forget, in SQLite |
| `home.py` | the contract on the home shard |
| `party.py` | opening, paying, forwarding and finishing |
| `guard.py` | answers the chain in time, for a party or as a watchtower |
| `wire.py` | messages over HTTP |
"""
