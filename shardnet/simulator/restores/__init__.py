"""Simulated restores of a whole network, with nodes that miss them (docs/contributing/long-runs.md#restores)."""
