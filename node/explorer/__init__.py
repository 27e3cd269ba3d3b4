"""The block explorer that each node serves: blocks, transactions, messages, validators, supply and a faucet.

It is a static page that reads everything through JSON-RPC. `site` serves the page's files from memory, along with contract ABIs.
The metrics port has them at its root, and `mount` adds them to the JSON-RPC ports.
"""
