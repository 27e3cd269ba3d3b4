"""Applications that run on top of a network: `bridge`, `payments`, `placement`, `rollup`, `scenarios` and `zk`.

They reach nodes only over JSON-RPC, through `shardnet.client`. They never print or parse options: they yield progress reports or call a
reporting function, and `shardnet.cli` shows the result. The daemon never imports them.

The parties of `payments` and of `zk` reach each other through `http`.
"""
