"""JSON-RPC handlers, one module per group. `registry` lists the methods of each endpoint, and `signatures` their arguments.

A handler's docstring is user-facing. Its first line, "method: Summary.", appears in rpc.discover and in docs/reference/json-rpc.md#methods.
"""
