"""Differential tests: the same drawn calls run on a strict adapter and on the published bytecode. Start with `runner.compare`."""
