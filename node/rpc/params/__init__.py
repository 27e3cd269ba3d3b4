"""Parsers for JSON-RPC arguments: basic values and filters (`forms`), call objects, block overrides and simulations.

Each takes the raw JSON value and `where`, the argument's name for error messages. Invalid input raises `node.rpc.errors.RpcError`.
"""
