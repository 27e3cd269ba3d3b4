"""The wording of errors about contracts that are too large, which nodes and commands share."""

from __future__ import annotations

CODE_SIZE_LIMIT_MAX = 127 * 1024
"""Highest `--code-size-limit` of `dev`. Code of this size still fits into a transaction, and into the edit that loads it from a dump."""
CODE_SIZE_ERRORS = ("max code size exceeded", "max initcode size exceeded")
"""geth's words for the limits of EIP-170 and EIP-3860."""
CODE_SIZE_ADVICE = (
    f"shardnet dev and shardnet-anvil allow up to {CODE_SIZE_LIMIT_MAX} bytes of code with --code-size-limit or --disable-code-size-limit"
)
