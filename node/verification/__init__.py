"""Verifies the sources of contracts, and serves them through Etherscan's API (docs/guide/verifying.md).

The entry point is `service.start_verification`. `api` handles the requests, and puts submissions into the queue of `jobs`. Each job is
a `worker` process, which runs the compiler through `running` and compares the code in `matching`. `records` stores the results.

Invariants:
- Submissions come from strangers. The node's own process never decodes their sources, settings or compiled output.
- A record belongs to the hash of a contract's code, not to an address or a name. It is no part of consensus.
- A record is replaced only if it is partial and the new match is exact.
"""
