"""Contracts for users to deploy, each with one purpose; the scenarios are made of them (docs/apps/kit.md)."""
