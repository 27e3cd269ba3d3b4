"""The accounts of a network that has its own mnemonic (docs/guide/running.md#own-accounts).

`stored` reads and writes them, `choosing` applies the command-line options, and `public` lists the phrases that are no secret.
`funding` checks the file of further funded accounts, whose `entries` come from a `table` or from geth's `alloc`.
Any network can also start with contracts: `alloc_file` and `alloc_account` read them, and `alloc_option` applies them.
"""
