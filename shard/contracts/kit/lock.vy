# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Vests a token linearly for one owner, so that everybody can see how much of it can be sold at any time.
@notice Coins and other ERC-20 tokens that the lock receives vest on the same schedule. The zero address as an asset means coins.
"""

import library_purse as purse

SECONDS_MAX: constant(uint256) = 315_360_000

token: public(immutable(address))
owner: public(immutable(address))
# The Unix time at which vesting starts, and the seconds that it takes.
start: public(immutable(uint256))
duration: public(immutable(uint256))
# By asset.
paid: HashMap[address, uint256]


@deploy
def __init__(_token: address, _owner: address, wait_seconds: uint256, _duration: uint256):
    assert _token != empty(address) and _owner != empty(address), "no token or no owner"
    purse._check_receiver(_owner)
    assert wait_seconds <= SECONDS_MAX and 0 < _duration and _duration <= SECONDS_MAX, "1 second to ten years"
    token = _token
    owner = _owner
    start = block.timestamp + wait_seconds
    duration = _duration


@external
@payable
def __default__():
    """
    @notice Accepts a plain payment, which vests like the token.
    """
    assert len(msg.data) == 0, "no such function"


@external
@nonreentrant
def fill(amount: uint256):
    """
    @notice Adds tokens of the caller, who has approved them. They unlock as if they had been here from the beginning.
    """
    purse._pull(token, amount)
    purse._note(convert(b"lock", bytes32), msg.sender, self, token, amount)


@external
@nonreentrant
def release(asset: address = token, to: address = owner) -> uint256:
    """
    @notice Pays what has vested of an asset, and returns the amount. The owner chooses the receiver. Others can only have a contract paid.
    """
    purse._authorize(owner, to)
    amount: uint256 = self._unlocked(asset)
    assert amount > 0, "nothing is unlocked yet"
    self.paid[asset] += amount
    purse._note(convert(b"unlock", bytes32), self, to, asset, amount)
    tokens: uint256 = purse._held(token)
    purse._give(asset, to, amount)
    # Some tokens have a second address, under which they would vest a second time.
    assert asset == token or purse._held(token) >= tokens, "locked tokens cannot be paid out"
    return amount


@external
@view
def unlocked(asset: address = token) -> uint256:
    """
    @notice Returns the amount that `release` would pay now.
    """
    return self._unlocked(asset)


@external
@view
def released(asset: address = token) -> uint256:
    """
    @notice Returns the amount that `release` has paid so far.
    """
    return self.paid[asset]


@internal
@view
def _unlocked(asset: address) -> uint256:
    if block.timestamp <= start:
        return 0
    total: uint256 = purse._held(asset) + self.paid[asset]
    elapsed: uint256 = min(block.timestamp - start, duration)
    # This equals `total * elapsed // duration`, but no balance can overflow it.
    return total // duration * elapsed + total % duration * elapsed // duration - self.paid[asset]
