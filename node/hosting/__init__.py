"""Startup and storage of the shards that a node hosts.

`genesis` loads the genesis file, and `predeployed` lists the contracts for a new one. `shards` decides which shards are hosted
permanently, and `folders` deletes the data of dropped shards.
"""
