# pragma version ==0.4.3
# pragma evm-version prague
"""
@title An interest index that compounds every second.
@notice The index depends only on the time since it started, so no call can change how fast it grows.
"""

ONE: constant(uint256) = 10 ** 18
RAY: constant(uint256) = 10 ** 27
YEAR_SECONDS: constant(uint256) = 31_536_000
RATE_BP_MAX: constant(uint256) = 100_000
# The index stops at e ** 20, about 485 million times its start, so that it cannot overflow.
EXPONENT_MAX: constant(uint256) = 20

# The annual rate before compounding (APR), in basis points.
rateBp: public(immutable(uint256))
started: uint256


@deploy
def __init__(rate_bp: uint256):
    assert rate_bp <= RATE_BP_MAX, "interest of 1,000 % at most"
    rateBp = rate_bp
    self.started = block.timestamp


@internal
def _restart():
    """
    Sets the index back to `ONE`. Call this only while there is no debt.
    """
    self.started = block.timestamp


@internal
@view
def _has_stopped() -> bool:
    return block.timestamp - self.started >= self._seconds_max()


@internal
@view
def _index() -> uint256:
    """
    Returns what a debt of `ONE` has grown to since the start.
    """
    seconds: uint256 = min(block.timestamp - self.started, self._seconds_max())
    factor: uint256 = RAY + RAY * rateBp // (10_000 * YEAR_SECONDS)
    grown: uint256 = RAY
    # Exponentiation by squaring.
    for _: uint256 in range(64):
        if seconds & 1 == 1:
            grown = grown * factor // RAY
        seconds >>= 1
        if seconds == 0:
            break
        factor = factor * factor // RAY
    return grown // (RAY // ONE)


@internal
@view
def _seconds_max() -> uint256:
    return EXPONENT_MAX * 10_000 * YEAR_SECONDS // max(rateBp, 1)
