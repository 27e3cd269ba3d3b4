"""The command line of the tree that is being recorded, which may be older than the `shardnet` package."""

try:
    from shardnet.cli.main import cli, main
except ModuleNotFoundError as error:
    if error.name != "shardnet":
        raise
    from node.cli.main import cli, main

__all__ = ["cli", "main"]
