"""Backlogs of calls and callbacks beside local traffic, on simulated nodes with real executors, under rules 3 and 4."""
