"""The opcodes, instructions and precompiles of which `primitives.forks` composes each hard fork. The engines implement them.

`proxies` recognizes the code of proxy contracts.
"""
