"""The advice that nodes and commands give if a genesis does not allow the development controls."""

NO_CONTROLS = (
    "this network has no development controls, and its genesis cannot change: create a network of one node that has them, "
    "with shardnet start --nodes 1 --dev-controls --data-dir .shardnet-solo"
)
