"""The rules of the zk rollup, as a ledger and as a circuit. They touch no clock, network, disk or randomness.

`ledger` is the entry point. It validates `operations`, applies them to the accounts in a Merkle `tree`, and returns a `batch` with the data
that a proof needs. `circuit` expresses these rules in rank-1 `constraints`. The hash (`poseidon`) and the signatures (`schnorr`) take a
constraint builder as an argument, so the ledger and the circuit share one implementation of each.

A proof shows that the batch's operations turn the old Merkle root into the new one, that each debit is signed or is a forced withdrawal,
and that no balance falls below zero. A forced withdrawal also skips the nonces that the account may have signed, except in the first of the
`versions`. The contract must check the rest:

- Deposits and forced withdrawals are those of its queue, and a deposit's key is the queued one. All other keys are 0.
- A transfer's receiver has an owner.
- Roots, keys and the digest are below `FIELD`, and the rollup never holds 2**96 wei.
- The public inputs are those of `batch.public_inputs`.

Nobody has audited the circuit.
"""
