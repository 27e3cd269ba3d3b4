"""Keeps a command from making its user pay twice (docs/contributing/decisions/sending-commands.md).

A command that sends runs inside `guard.guarding`, which sees every JSON-RPC request of its thread. Once a transaction is sent, the guard
repeats requests that fail temporarily. If the command must end, `notice.explain` adds the hash to its error. Code that waits declares its
time limit with `guard.waiting_until`. Without a guard, as in services and `shardnet.testing`, the functions of `guard` do nothing.
"""
