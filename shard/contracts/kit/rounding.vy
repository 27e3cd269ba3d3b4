# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Integer arithmetic that the pool and the vault's modules share.
"""


@internal
@pure
def _divide_up(dividend: uint256, divisor: uint256) -> uint256:
    return (dividend + divisor - 1) // divisor


@internal
@pure
def _excess(amount: uint256, limit: uint256) -> uint256:
    """
    Returns by how much the amount exceeds the limit, or zero if it does not.
    """
    return amount - min(amount, limit)
