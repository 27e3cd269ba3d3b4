"""Simulated restores of a whole network, with nodes that miss them (docs/contributing/testing.md#restores)."""
