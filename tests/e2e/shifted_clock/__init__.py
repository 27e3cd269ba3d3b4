"""Shifts the clocks of the processes that a test starts."""
