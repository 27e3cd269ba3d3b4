# pragma version ==0.4.3
# pragma evm-version prague
"""
@title A subscription plan with a fixed price per period, paid in advance.
@notice A subscription expires unless the subscriber renews it: the contract never charges anybody by itself. The provider earns each
        period's price when that period begins. Until then, the subscriber can cancel and get the price back.
"""

import library_purse as purse

initializes: purse
exports: (purse.owed, purse.withdraw)

event Subscribed:
    subscriber: indexed(address)
    periods: uint256
    expires: uint256

event Cancelled:
    subscriber: indexed(address)
    periods: uint256
    expires: uint256

PRICE_MAX: constant(uint256) = 2 ** 112
SECONDS_MAX: constant(uint256) = 315_360_000
PERIODS_MAX: constant(uint256) = 1_000

provider: public(immutable(address))
token: public(immutable(address))
price: public(immutable(uint256))
periodSeconds: public(immutable(uint256))

# The Unix time at which a subscriber's last paid period ends.
expires: public(HashMap[address, uint256])
# The number of a subscriber's paid periods that have been neither collected nor refunded.
heldPeriods: HashMap[address, uint256]


@deploy
def __init__(_provider: address, _token: address, _price: uint256, period_seconds: uint256):
    assert _provider != empty(address), "no provider"
    purse._check_receiver(_provider)
    assert 0 < _price and _price <= PRICE_MAX, "the price is zero or too large"
    assert 0 < period_seconds and period_seconds <= SECONDS_MAX, "a period lasts 1 second to ten years"
    provider = _provider
    token = _token
    price = _price
    periodSeconds = period_seconds


@external
@payable
@nonreentrant
def subscribe(periods: uint256) -> uint256:
    """
    @notice Takes the price of `periods` from the caller. They follow the caller's last paid period, or begin now if that has ended.
    @return The new expiry time.
    """
    assert 0 < periods and periods <= PERIODS_MAX, "pay for 1 to 1,000 periods"
    purse._take(token, periods * price)
    purse._note(convert(b"subscription", bytes32), msg.sender, self, token, periods * price)
    expires: uint256 = max(self.expires[msg.sender], block.timestamp) + periods * periodSeconds
    self.expires[msg.sender] = expires
    self.heldPeriods[msg.sender] += periods
    log Subscribed(subscriber=msg.sender, periods=periods, expires=expires)
    self._collect(msg.sender)
    return expires


@external
@nonreentrant
def cancel() -> uint256:
    """
    @notice Refunds the caller's periods that have not begun. The current period is not refunded, and runs to its end.
    @return The refund, which the caller can withdraw.
    """
    assert self.expires[msg.sender] > 0, "the caller has never subscribed"
    self._collect(msg.sender)
    periods: uint256 = self.heldPeriods[msg.sender]
    self.heldPeriods[msg.sender] = 0
    self.expires[msg.sender] -= periods * periodSeconds
    purse._return(convert(b"refund", bytes32), msg.sender, token, periods * price)
    log Cancelled(subscriber=msg.sender, periods=periods, expires=self.expires[msg.sender])
    return periods * price


@external
@nonreentrant
def collect(subscriber: address) -> uint256:
    """
    @notice Credits the provider with a subscriber's periods that have begun. Anybody can call it.
    @return The payment, which the provider can withdraw.
    """
    return self._collect(subscriber)


@external
@view
def isActive(subscriber: address) -> bool:
    return block.timestamp < self.expires[subscriber]


@external
@view
def refundable(subscriber: address) -> uint256:
    """
    @notice Returns the amount that `cancel` would refund to the subscriber now.
    """
    return self._future_periods(subscriber) * price


@internal
def _collect(subscriber: address) -> uint256:
    future: uint256 = self._future_periods(subscriber)
    amount: uint256 = (self.heldPeriods[subscriber] - future) * price
    self.heldPeriods[subscriber] = future
    # A period's price is the subscriber's deposit until the period begins, so the events show the subscriber as the payer.
    purse._note(convert(b"subscription", bytes32), self, subscriber, token, amount)
    purse._credit(convert(b"subscription", bytes32), subscriber, provider, token, amount)
    return amount


@internal
@view
def _future_periods(subscriber: address) -> uint256:
    """
    Returns the number of paid periods that have not begun. A period has begun in its first second.
    """
    expires: uint256 = self.expires[subscriber]
    if block.timestamp >= expires:
        return 0
    return (expires - block.timestamp - 1) // periodSeconds
