"""Compares the strict mailbox with the published bytecode of Hyperlane, and tests the relayer that it plays."""
