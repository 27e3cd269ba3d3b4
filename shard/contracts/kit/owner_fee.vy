# pragma version ==0.4.3
# pragma evm-version prague
"""
@title The part of a vault's interest that belongs to its owner.
@notice The fee is a tenth of the profit from lending. It is reserved as interest accrues, and earned when borrowers pay that interest.
        After a loss, the owner earns nothing until later interest has made up for it.
"""

import rounding

FEE_PERCENT: constant(uint256) = 10

# The value of the loans above which there is a profit: the outstanding principal, plus losses that have not been made up for.
breakEven: uint256


@internal
def _note_loan(amount: uint256):
    self.breakEven += amount


@internal
def _note_payment(amount: uint256, principal: uint256, loans_value: uint256) -> uint256:
    """
    Returns the fee that a payment earns, by which the reserve falls. `loans_value` is the value of all loans after the payment.
    """
    before: uint256 = self.breakEven
    # The payment's interest counts as profit only as far as the loans as a whole show a profit.
    self.breakEven = max(rounding._excess(before, amount), min(rounding._excess(before, principal), loans_value))
    return (self.breakEven + amount - before) * FEE_PERCENT // 100


@internal
@view
def _reserved(loans_value: uint256) -> uint256:
    """
    Returns the fee on interest that has accrued but has not been paid.
    """
    return rounding._excess(loans_value, self.breakEven) * FEE_PERCENT // 100
