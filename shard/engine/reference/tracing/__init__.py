"""geth-compatible and Otterscan tracers, and eth_simulateV1. The fast engine reuses the tracers that do not watch single opcodes.

The `replay` module re-executes a block or a call with a `tracer.Tracer` attached, and the call frames in the `computation` module report to
that tracer. Tracers write JSON directly, within a byte budget per request.
"""
