"""`shardnet simulate --traffic`. `options` declares its options, and `command` runs it on `workers`. `report` and `files` show the runs.

Before they start, `outlook` compares their estimated cost with the limits of the `machine`.
"""
