"""Networks whose stores and queues are tiny, under long faults (docs/contributing/long-runs.md#low-limits).

With the released limits, filling a store takes hours or weeks of faults. Here it takes a few views. `script.run_low_limits` plays the
network that `plan` draws from a seed. Once the faults have healed, every chain must finalize again, without a restart.
No node may download or execute anything over and over meanwhile.
"""
