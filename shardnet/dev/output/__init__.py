"""The terminal output of `shardnet dev`: each transaction and delivered message, with its revert reason and its `console.log` lines.

`engine.RecordingEngine` extends the fast EVM engine to fill in a `records.Record` during execution, so nothing has to run twice.
When a block is final or a client's call ends, the engine passes the records to `printer.Printer`. The printer's background thread
formats them with the `lines` module and the project's ABIs, and writes them.

Invariants:

- Recording does not affect execution. Gas, results and state roots equal those of the fast engine.
- The chains never wait for the terminal. If it is slow or closed, records are dropped and counted.
- Text from contracts and ABIs is printed without control characters, and only on indented lines.
"""
