"""Account and storage state during execution. Both EVM engines use this package. The entry point is `accounts.Accounts`."""
