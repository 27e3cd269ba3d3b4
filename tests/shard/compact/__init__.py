"""The compact format of a shard's database."""
