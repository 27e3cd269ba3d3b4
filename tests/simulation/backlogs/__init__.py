"""Backlogs of calls and callbacks beside local traffic, on simulated nodes with real executors, under rules 4 and 5."""
