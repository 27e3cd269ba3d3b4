"""The file through which commands inject faults. `node.faults.chaos` reads it, and is too slow to import for commands."""

ORDER_FILE = "chaos.json"
"""Name of the file in the node's data folder that carries a fault injection command."""
