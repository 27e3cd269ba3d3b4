"""Verifies the sources of contracts, and serves them through Etherscan's API (docs/guide/verifying.md).

The entry point is `service.start_verification`. `api` handles the requests, and puts submissions into the queue of `jobs`. Each job is
a `worker` process, which runs the compiler through `running` and compares the code in `matching`. `records` stores the results.
`lookup` serves them: `index` lists them, `deployments` finds how an address was created, and `ranking` chooses its record.
`proxies` and `logs` serve the other requests of OpenZeppelin's plugin, from the chain alone.

Invariants:
- Submissions come from strangers. The node's own process never decodes their sources, settings or compiled output.
- A record describes only the runtime code that it was verified for. It is no part of consensus.
- Another address with that code borrows the record, unless its creation code is known to differ.
- An address's own record is replaced only on better evidence.
"""
