"""`shardnet bench WORKLOAD.py`: its options in `command`, its table and chart in `report`, and the files of `--out` in `files`."""
