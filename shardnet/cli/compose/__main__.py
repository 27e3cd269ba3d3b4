"""Entry point of the Compose service `genesis`."""

import sys

from shardnet.cli.main import run_and_exit

if __name__ == "__main__":
    from shardnet.cli.compose.volume import prepare_volume

    run_and_exit(prepare_volume, "genesis", sys.argv[1:])
