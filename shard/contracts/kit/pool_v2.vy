# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Trades one money for another at the ratio of what it holds of both (constant product).
@notice One part of each trade stays in the pool and belongs to those who filled it; another part is for the fee's receiver, always in the
        token. The first money may be coins, which are the zero address. Shares of the pool are an ERC-20 token.
"""

import library_purse as purse
import rounding
import shares

initializes: purse
initializes: shares
exports: (
    purse.owed, purse.withdraw, shares.name, shares.symbol, shares.decimals, shares.totalSupply, shares.balanceOf, shares.allowance,
    shares.transfer, shares.transferFrom, shares.approve
)

# Shares that nobody has, so that nobody can make a single one worth a fortune.
LOCKED: constant(uint256) = 1_000
# No product of two amounts overflows.
AMOUNT_MAX: constant(uint256) = 2 ** 112
FEE_BP_MAX: constant(uint256) = 1_000

money: public(immutable(address))
token: public(immutable(address))
feeReceiver: public(immutable(address))
# In hundredths of a percent of each trade.
liquidityBp: public(immutable(uint256))
feeBp: public(immutable(uint256))
# What the pool holds of the money and of the token.
reserves: public(uint256[2])


@deploy
def __init__(_money: address, _token: address, receiver: address, liquidity_bp: uint256, fee_bp: uint256):
    assert _token != empty(address) and _token != _money, "two kinds of money, and the second is a token"
    assert receiver != empty(address), "no receiver of the fee"
    purse._check_receiver(receiver)
    assert liquidity_bp <= FEE_BP_MAX and fee_bp <= FEE_BP_MAX, "a fee of 10 % at most"
    shares.__init__("Shares of a pool", "POOL")
    money = _money
    token = _token
    feeReceiver = receiver
    liquidityBp = liquidity_bp
    feeBp = fee_bp


@external
@payable
@nonreentrant
def add(amount: uint256, tokens: uint256, sharesMin: uint256, to: address) -> uint256:
    """
    @notice Deposits up to `amount` of the money and up to `tokens`, in the ratio of `reserves`. The caller keeps the excess of a token,
            and gets excess coins back.
    @return The shares that `to` receives.
    """
    purse._check_holder(to)
    supply: uint256 = shares.totalSupply
    made: uint256 = 0
    used: uint256[2] = [amount, tokens]
    if supply == 0:
        made = isqrt(amount * tokens)
        assert made > LOCKED, "too little to begin with"
        shares._mint(empty(address), LOCKED)
        made -= LOCKED
    else:
        made = min(amount * supply // self.reserves[0], tokens * supply // self.reserves[1])
        used = [rounding._divide_up(made * self.reserves[0], supply), rounding._divide_up(made * self.reserves[1], supply)]
    assert made > 0 and made >= sharesMin, "too few shares"
    taken: uint256 = amount if money == purse.COINS else used[0]
    purse._take(money, taken)
    purse._pull(token, used[1])
    shares._mint(to, made)
    self._set([self.reserves[0] + used[0], self.reserves[1] + used[1]])
    purse._note(convert(b"liquidity", bytes32), msg.sender, self, money, taken)
    purse._note(convert(b"liquidity", bytes32), msg.sender, self, token, used[1])
    purse._return_coins_now(convert(b"liquidity", bytes32), taken - used[0])
    return made


@external
@nonreentrant
def remove(amount: uint256, moneyMin: uint256, tokensMin: uint256, to: address) -> uint256[2]:
    """
    @notice Gives shares of the caller back for their part of the pool.
    """
    supply: uint256 = shares.totalSupply
    shares._burn(msg.sender, amount)
    parts: uint256[2] = [self.reserves[0] * amount // supply, self.reserves[1] * amount // supply]
    assert parts[0] >= moneyMin and parts[1] >= tokensMin, "less than asked for"
    self._set([self.reserves[0] - parts[0], self.reserves[1] - parts[1]])
    purse._note(convert(b"liquidity", bytes32), self, to, money, parts[0])
    purse._note(convert(b"liquidity", bytes32), self, to, token, parts[1])
    purse._give(token, to, parts[1])
    purse._give(money, to, parts[0])
    return parts


@external
@payable
@nonreentrant
def buy(amount: uint256, tokensMin: uint256, to: address) -> uint256:
    """
    @notice Tokens for an amount of the money.
    """
    purse._take(money, amount)
    kept: uint256 = amount * liquidityBp // 10_000
    gross: uint256 = self._product(amount - kept, self.reserves[0], self.reserves[1])
    fee: uint256 = gross * feeBp // 10_000
    assert gross > fee and gross - fee >= tokensMin, "less than asked for"
    self._set([self.reserves[0] + amount, self.reserves[1] - gross])
    purse._note(convert(b"trade", bytes32), msg.sender, self, money, amount - kept)
    log purse.Paid(stream=convert(b"liquidity fee", bytes32), payer=msg.sender, payee=self, token=money, amount=kept)
    purse._note(convert(b"trade", bytes32), self, to, token, gross)
    purse._credit(convert(b"pool fee", bytes32), to, feeReceiver, token, fee)
    purse._give(token, to, gross - fee)
    return gross - fee


@external
@nonreentrant
def sell(tokens: uint256, moneyMin: uint256, to: address) -> uint256:
    """
    @notice Money for a number of tokens.
    """
    purse._pull(token, tokens)
    kept: uint256 = tokens * liquidityBp // 10_000
    fee: uint256 = tokens * feeBp // 10_000
    amount: uint256 = self._product(tokens - kept - fee, self.reserves[1], self.reserves[0])
    assert amount > 0 and amount >= moneyMin, "less than asked for"
    self._set([self.reserves[0] - amount, self.reserves[1] + tokens - fee])
    purse._note(convert(b"trade", bytes32), msg.sender, self, token, tokens - kept - fee)
    log purse.Paid(stream=convert(b"liquidity fee", bytes32), payer=msg.sender, payee=self, token=token, amount=kept)
    purse._credit(convert(b"pool fee", bytes32), msg.sender, feeReceiver, token, fee)
    purse._note(convert(b"trade", bytes32), self, to, money, amount)
    purse._give(money, to, amount)
    return amount


@external
@view
def price() -> uint256:
    """
    @notice Units of the money for 10**18 units of the token, as the pool stands. One large trade moves it: nothing may rely on it alone.
    """
    return self.reserves[0] * 10 ** 18 // self.reserves[1]


@internal
@pure
def _product(amount: uint256, there: uint256, here: uint256) -> uint256:
    """
    What leaves the pool, so that the product of both reserves does not fall.
    """
    assert there > 0, "the pool is empty"
    return here * amount // (there + amount)


@internal
def _set(reserves: uint256[2]):
    assert reserves[0] <= AMOUNT_MAX and reserves[1] <= AMOUNT_MAX, "more than the pool can count"
    self.reserves = reserves
