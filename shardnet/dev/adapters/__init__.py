"""Places the adapters of `dev --adapter`, and runs the jobs that their deliveries could not run (docs/guide/standards.md#jobs).

`runner` decides when to look for jobs, and `shard` reads and changes one shard. `shard` is imported only once an adapter is in use.
"""
