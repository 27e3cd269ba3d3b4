"""The terminal output of `shardnet dev`: each transaction and delivered message, with its revert reason and its `console.log` lines.

`engine.RecordingEngine` is the fast engine with call frames that also fill a `records.Record`. So nothing is executed twice. When a block
is final, or a client's call has ended, the engine passes the records to `printer.Printer`. That queues them for a thread, which formats
them (`lines`) with the project's ABIs and writes them.

Invariants:

- Recording only observes. Gas, results and state roots equal those of the fast engine.
- The chains never wait for the terminal. If it is slow or closed, records are dropped and counted.
- Text from contracts and ABIs reaches the terminal without control characters, and only on indented lines.
"""
