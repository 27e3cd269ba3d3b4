# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Swaps in a Uniswap v3 pool for the senders of `shardnet bench load --kind swap`.
@notice Anybody may swap. This contract pays from its own tokens, and the caller receives the output.
"""

from ethereum.ercs import IERC20

interface Factory:
    def createPool(a: address, b: address, fee: uint24) -> address: nonpayable

interface Pool:
    def token0() -> address: view
    def token1() -> address: view
    def initialize(price: uint160): nonpayable
    def mint(owner: address, low: int24, high: int24, liquidity: uint128, data: Bytes[1]) -> (uint256, uint256): nonpayable
    def swap(to: address, zeroForOne: bool, amount: int256, priceLimit: uint160, data: Bytes[1]) -> (int256, int256): nonpayable

# In millionths of each swap.
FEE: constant(uint24) = 3_000
# Prices are square roots with 96 fractional bits. The limits are the widest that a pool accepts.
PRICE_ONE: constant(uint160) = 2**96
PRICE_MIN: constant(uint160) = 4295128740
PRICE_MAX: constant(uint160) = 1461446703485210103287273052203988822378723970341
TICK_MAX: constant(int24) = 60_000

pool: public(Pool)


@external
def open(factory: Factory, a: address, b: address, liquidity: uint128):
    """
    @notice Creates the pool of two tokens that this contract holds, and provides its liquidity.
    """
    assert self.pool.address == empty(address), "already open"
    self.pool = Pool(extcall factory.createPool(a, b, FEE))
    extcall self.pool.initialize(PRICE_ONE)
    extcall self.pool.mint(self, -TICK_MAX, TICK_MAX, liquidity, b"")


@external
def swap(sellsFirst: bool, amount: uint256):
    """
    @notice Sells `amount` of the pool's first or second token.
    """
    extcall self.pool.swap(msg.sender, sellsFirst, convert(amount, int256), PRICE_MIN if sellsFirst else PRICE_MAX, b"")


@external
def uniswapV3MintCallback(first: uint256, second: uint256, data: Bytes[1]):
    self._pay(convert(first, int256), convert(second, int256))


@external
def uniswapV3SwapCallback(first: int256, second: int256, data: Bytes[1]):
    self._pay(first, second)


@internal
def _pay(first: int256, second: int256):
    assert msg.sender == self.pool.address, "only the pool is paid"
    if first > 0:
        extcall IERC20(staticcall Pool(msg.sender).token0()).transfer(msg.sender, convert(first, uint256))
    if second > 0:
        extcall IERC20(staticcall Pool(msg.sender).token1()).transfer(msg.sender, convert(second, uint256))
