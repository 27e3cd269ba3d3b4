"""`shardnet simulate --traffic`. `options` declares its options, and `command` runs it on `workers`. `report` and `files` show the runs."""
