"""Entry point of `python -m shardnet`."""

from shardnet.cli.main import main

if __name__ == "__main__":
    main()
