"""`python -m node.cli.main`, an alias of `python -m shardnet`. The `shardnet` script that 0.1.0 and 0.1.1 installed also calls `main`."""

import importlib

main = importlib.import_module("shardnet.cli.main").main

if __name__ == "__main__":
    main()
