"""The command line of the tree that is being recorded, which may be older than the `shardnet` package."""

# The old name comes first: while an old tree is recorded, today's `shardnet` package can be imported too.
try:
    from node.cli.main import cli, main
except ModuleNotFoundError as error:
    if error.name not in ("node.cli", "node.cli.main"):
        raise
    from shardnet.cli.main import cli, main

__all__ = ["cli", "main"]
