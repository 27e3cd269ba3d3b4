"""The accounts of a network that has its own mnemonic (docs/guide/configuration.md#own-accounts).

`stored` reads and writes them, `funding` parses the file of further funded accounts, and `choosing` applies the command-line options.
"""
