"""Backs up and restores the folder of a stopped network or node (docs/guide/backups.md)."""
