"""The payments of the faucet: their transactions, and the wait that makes them certain on a network of several nodes."""
