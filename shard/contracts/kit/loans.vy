# pragma version ==0.4.3
# pragma evm-version prague
"""
@title The records of a vault's loans: debts, collateral, and what the loans are worth to the lenders.
@notice This module moves no tokens. A loan is worth its debt, but never more than a liquidator would pay for all its collateral. A bad loan
        therefore lowers the value of all shares immediately, and not only when somebody liquidates it.
"""

import interest
import loan_buckets
import rounding

initializes: interest
initializes: loan_buckets
exports: interest.rateBp

# The part of a debt, including its interest, that was written off because the collateral did not cover it.
event Lost:
    borrower: indexed(address)
    amount: uint256

ONE: constant(uint256) = 10 ** 18
# A scaled debt is a debt divided by the interest index. It has nine more decimals than the asset, to keep rounding below one unit.
PRECISION: constant(uint256) = 10 ** 9
SCALE: constant(uint256) = ONE * PRECISION
# In percent of the collateral's value: the highest new debt, and the debt above which anybody may liquidate.
BORROW_MAX: constant(uint256) = 70
LIQUIDATE_ABOVE: constant(uint256) = 80
# The collateral that a liquidator receives, in percent of its payment.
LIQUIDATOR_GETS: constant(uint256) = 105
# These limits prevent overflow.
AMOUNT_MAX: constant(uint256) = 2 ** 112
SCALED_MAX: constant(uint256) = 2 ** 143
VALUE_MAX: constant(uint256) = 2 ** 118

# Units of the asset for 10**18 units of collateral. Zero suspends borrowing and liquidation.
price: public(uint256)
# The latest price other than zero. Loans are valued at this price, so that suspending them does not make the shares cheap.
lastPrice: uint256
scaledTotal: uint256
scaled: HashMap[address, uint256]
# The part of a debt that is not interest.
principal: public(HashMap[address, uint256])
pledgedTotal: uint256
pledged: public(HashMap[address, uint256])


@deploy
def __init__(rate_bp: uint256):
    interest.__init__(rate_bp)


@external
@view
def debtOf(borrower: address) -> uint256:
    return self._debt(borrower)


@internal
def _set_price(new: uint256):
    assert new <= AMOUNT_MAX, "too high a price"
    self.price = new
    if new > 0:
        self.lastPrice = new


@internal
def _pledge(borrower: address, amount: uint256):
    assert amount < AMOUNT_MAX - self.pledgedTotal, "too much collateral"
    self._store(borrower, self.scaled[borrower], self.pledged[borrower] + amount)


@internal
def _release(borrower: address, amount: uint256):
    assert self.pledged[borrower] >= amount, "less collateral"
    left: uint256 = self.pledged[borrower] - amount
    assert self._debt(borrower) <= self._worth(left) * BORROW_MAX // 100, "the debt needs it"
    self._store(borrower, self.scaled[borrower], left)


@internal
def _borrow(borrower: address, amount: uint256):
    if self.scaledTotal == 0:
        interest._restart()
    assert not interest._has_stopped(), "interest has reached its limit: all loans must be repaid first"
    index: uint256 = interest._index()
    added: uint256 = rounding._divide_up(amount * SCALE, index)
    assert self.scaledTotal + added <= SCALED_MAX, "more than the vault can count"
    scaled: uint256 = self.scaled[borrower] + added
    limit: uint256 = self._worth(self.pledged[borrower]) * BORROW_MAX // 100
    assert rounding._divide_up(scaled * index, SCALE) <= limit, "more than 70 % of the collateral's value"
    self.principal[borrower] += amount
    self._store(borrower, scaled, self.pledged[borrower])


@internal
@view
def _liquidation(borrower: address, most: uint256) -> (uint256, uint256):
    """
    Returns what a liquidator pays, and the collateral that it receives.
    """
    debt: uint256 = self._debt(borrower)
    pledged: uint256 = self.pledged[borrower]
    assert self.price > 0, "the collateral has no price"
    assert debt * 100 > self._worth(pledged) * LIQUIDATE_ABOVE, "the debt is covered"
    for_all: uint256 = rounding._divide_up(pledged * self.price * 100, LIQUIDATOR_GETS * ONE)
    amount: uint256 = min(min(most, debt), for_all)
    seized: uint256 = min(pledged, amount * LIQUIDATOR_GETS * ONE // (100 * self.price))
    assert seized > 0, "too little for any collateral"
    return amount, seized


@internal
def _repay(borrower: address, amount: uint256, seized: uint256) -> uint256:
    """
    Reduces a debt by a payment, and its collateral by what a liquidator takes. Writes off a debt that has no collateral left.
    Returns the part of the payment that is principal.
    """
    assert amount > 0, "no debt"
    index: uint256 = interest._index()
    debt: uint256 = rounding._divide_up(self.scaled[borrower] * index, SCALE)
    principal: uint256 = self.principal[borrower]
    returned: uint256 = min(principal, amount)
    # A payment covers principal and interest in proportion. On a bad loan it covers principal first, so that a loss never shows as income.
    if debt * LIQUIDATOR_GETS * ONE <= self.pledged[borrower] * self.lastPrice * 100:
        returned = min(returned, rounding._divide_up(principal * amount, debt))
    self.principal[borrower] = principal - returned
    scaled: uint256 = rounding._excess(self.scaled[borrower], amount * SCALE // index)
    pledged: uint256 = self.pledged[borrower] - seized
    if pledged == 0 and scaled > 0:
        log Lost(borrower=borrower, amount=debt - amount)
        self.principal[borrower] = 0
        scaled = 0
    self._store(borrower, scaled, pledged)
    return returned


@internal
def _store(borrower: address, scaled: uint256, pledged: uint256):
    """
    Replaces a loan's record. Every change goes through here, so that the totals and buckets stay correct.
    """
    loan_buckets._remove(self.scaled[borrower], self.pledged[borrower])
    loan_buckets._add(scaled, pledged)
    self.scaledTotal = self.scaledTotal + scaled - self.scaled[borrower]
    self.pledgedTotal = self.pledgedTotal + pledged - self.pledged[borrower]
    self.scaled[borrower] = scaled
    self.pledged[borrower] = pledged


@internal
@view
def _value() -> uint256:
    """
    Returns what all loans are worth to the lenders, rounded down.
    """
    if self.scaledTotal == 0:
        return 0
    index: uint256 = interest._index()
    return min((self.scaledTotal * index - self._markdown(index)) // SCALE, VALUE_MAX)


@internal
@view
def _is_marked_down() -> bool:
    """
    Returns whether any loan is valued below its debt.
    """
    return self.scaledTotal > 0 and self._markdown(interest._index()) > 0


@internal
@view
def _markdown(index: uint256) -> uint256:
    """
    Returns by how much the loans are valued below their debts, multiplied by `SCALE`.
    """
    # A loan with this ratio of scaled debt to collateral is just covered.
    borderline: loan_buckets.Sums = empty(loan_buckets.Sums)
    bad: loan_buckets.Sums = empty(loan_buckets.Sums)
    borderline, bad = loan_buckets._at_and_above(self.lastPrice * PRECISION * 100, index * LIQUIDATOR_GETS)
    return self._shortfall(borderline, index) + self._shortfall(bad, index)


@internal
@view
def _shortfall(sums: loan_buckets.Sums, index: uint256) -> uint256:
    """
    Returns the debt that liquidating all the collateral would not recover, multiplied by `SCALE`.
    """
    return rounding._excess(sums.scaled * index, sums.collateral * self.lastPrice * PRECISION * 100 // LIQUIDATOR_GETS)


@internal
@view
def _debt(borrower: address) -> uint256:
    return rounding._divide_up(self.scaled[borrower] * interest._index(), SCALE)


@internal
@view
def _worth(collateral: uint256) -> uint256:
    return collateral * self.price // ONE
