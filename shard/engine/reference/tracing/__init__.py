"""geth-compatible and Otterscan tracers, and eth_simulateV1. The fast engine reuses the tracers of call frames.

`replay` re-executes a block or a call with a `tracer.Tracer` attached, and the call frames in `computation` report to it.
Tracers write JSON directly, within a byte budget per request.
"""
