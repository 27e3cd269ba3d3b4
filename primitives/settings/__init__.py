"""The table of node settings and their values, shared by the node's core and the command-line tools."""
