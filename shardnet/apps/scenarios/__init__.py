"""Scenarios: revenue models that are played on a running network, and whose money adds up (docs/apps/scenarios.md)."""
