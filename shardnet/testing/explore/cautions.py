"""Keeps texts for pytest's summary. Every pytest run loads this file, so it imports little."""

from collections import deque

_UNREPORTED_MAX = 100
unreported = deque[str](maxlen=_UNREPORTED_MAX)
"""Summaries of searches that passed with a caution. pytest hides a passing test's output, so the plugin takes them from here."""
