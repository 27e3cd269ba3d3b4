# pragma version ==0.4.3
# pragma evm-version prague
"""
@title A vault's balance of its asset, in which donations vest gradually.
@notice A donation is any amount that arrives by a plain transfer, such as the fees of a pool. It vests linearly, so that nobody can deposit
        just before it and leave with it. Unvested tokens can be neither lent nor withdrawn.
"""

from ethereum.ercs import IERC20
import library_purse as purse
import rounding

SPREAD_SECONDS_MAX: constant(uint256) = 2_592_000
# To prevent overflow, a donation that would lift the balance above this limit waits until there is room.
BALANCE_MAX: constant(uint256) = 2 ** 112
PAUSED: constant(uint256) = 0

asset: public(immutable(address))
# The time over which a donation vests.
spreadSeconds: public(immutable(uint256))

# The balance that is accounted for. Anything above it is a donation that has not begun to vest.
known: uint256
# The amount that was unvested at `since`. All of it has vested at `until`, unless that is `PAUSED`.
vesting: uint256
since: uint256
until: uint256


@deploy
def __init__(_asset: address, spread_seconds: uint256):
    assert 0 < spread_seconds and spread_seconds <= SPREAD_SECONDS_MAX, "donations vest over 1 second to 30 days"
    asset = _asset
    spreadSeconds = spread_seconds


@internal
def _collect(amount: uint256):
    """
    Takes tokens from the caller. They are not a donation.
    """
    purse._pull(asset, amount)
    self.known += amount


@internal
def _pay(to: address, amount: uint256):
    if amount > 0:
        self.known -= amount
        purse._give(asset, to, amount)


@internal
def _vest():
    """
    Starts vesting new donations, and those that were paused, over the full period.
    """
    self._note_donations()
    if self.until == PAUSED:
        self.since = block.timestamp
        self.until = block.timestamp + spreadSeconds


@internal
def _pause():
    """
    Keeps everything that is unvested, including new donations, until the next `_vest`.
    """
    self._note_donations()
    self.vesting = self._unvested()
    self.until = PAUSED


@internal
def _pause_all():
    """
    Treats the whole balance as an unvested donation, and keeps it until the next `_vest`.
    """
    self._pause()
    self.vesting = self.known


@internal
def _note_donations():
    """
    Adds new donations to the unvested amount. If the token has reduced the balance, the unvested amount bears that loss first.
    """
    balance: uint256 = self._balance()
    new: uint256 = rounding._excess(min(balance, BALANCE_MAX), self.known)
    lost: uint256 = rounding._excess(self.known, balance)
    if new == 0 and lost == 0:
        return
    self.known = self.known + new - lost
    old: uint256 = rounding._excess(self._unvested(), lost)
    self.vesting = old + new
    if self.until != PAUSED and old + new > 0:
        # The deadline is a weighted mean, so that a small donation neither delays nor hurries a large one.
        weighted: uint256 = new * spreadSeconds + old * rounding._excess(self.until, block.timestamp)
        self.since = block.timestamp
        self.until = block.timestamp + weighted // (old + new)


@internal
@view
def _available() -> uint256:
    """
    Returns the tokens that can be lent or withdrawn.
    """
    return min(rounding._excess(self.known, self._unvested()), self._balance())


@internal
@view
def _unvested() -> uint256:
    if self.until == PAUSED:
        return self.vesting
    return self.vesting * rounding._excess(self.until, block.timestamp) // (self.until - self.since)


@internal
@view
def _balance() -> uint256:
    return staticcall IERC20(asset).balanceOf(self)
