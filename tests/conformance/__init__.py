"""Public test vectors, run against our code. `make conformance` counts them, and the gate asserts that they pass.

The vectors are outside the repository (docs/contributing/testing.md#public-vectors).

A suite is a list of named cases. A case that cannot pass is listed in exclusions.toml with the reason, and must fail while it is listed.
"""
