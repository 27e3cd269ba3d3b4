"""The results of shardnet's own JSON-RPC methods, declared as records. The node builds these records, and the commands read them.

The schemas in `rpc.discover` and the page docs/reference/results.md are generated from the declarations, so users read the docstrings of
records and fields. `forms` has the base class and the conversions to and from JSON. Each other module has the records of one subject.

Invariants:
- A field that a node of the preceding release lacks has a default, so that commands work during a rolling upgrade.
- A field that today's nodes omit on purpose defaults to `UNSET`. All other fields are always present, even if they are null.
- These modules import only msgspec and each other, because every command imports some of them when it starts.
"""
