# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Swaps in a pool of the kit for the senders of `shardnet bench load --kind swap`.
@notice Anybody may swap. This contract pays from its own tokens, and the caller receives the output.
"""

from ethereum.ercs import IERC20

interface Pool:
    def add(amount: uint256, tokens: uint256, sharesMin: uint256, to: address) -> uint256: payable
    def buy(amount: uint256, tokensMin: uint256, to: address) -> uint256: payable
    def sell(tokens: uint256, moneyMin: uint256, to: address) -> uint256: nonpayable

pool: public(Pool)


@external
def open(pool: Pool, a: IERC20, b: IERC20, liquidity: uint256):
    """
    @notice Fills the pool of two tokens that this contract holds.
    """
    assert self.pool.address == empty(address), "already open"
    self.pool = pool
    extcall a.approve(pool.address, max_value(uint256))
    extcall b.approve(pool.address, max_value(uint256))
    extcall pool.add(liquidity, liquidity, 0, self)


@external
def swap(sellsFirst: bool, amount: uint256):
    """
    @notice Sells `amount` of the pool's first or second token.
    """
    if sellsFirst:
        extcall self.pool.buy(amount, 0, msg.sender)
    else:
        extcall self.pool.sell(amount, 0, msg.sender)
