"""Personas: validators that misbehave on purpose, on local and simulated networks.

`persona` defines the base class, and `voters`, `proposers`, `substitutes` and `messengers` the behaviours. `names` validates user input,
and `registry` maps names to classes. See docs/guide/fault-injection.md#misbehaving-validators.
"""
