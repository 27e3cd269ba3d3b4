"""The steps by which the executor validates and records a block, and the rules that building shares with them."""
