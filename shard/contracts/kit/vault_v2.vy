# pragma version ==0.4.3
# pragma evm-version prague
# pragma optimize codesize
"""
@title An ERC-4626 vault that lends its asset against collateral, and distributes donations to its shareholders.
@notice Interest and donations raise the value of the shares, and bad loans lower it. Virtual shares protect depositors from inflation
        attacks. Donations vest only while the vault has a real stake, because the virtual shares would otherwise absorb them.
        Nobody can deposit while a bad loan is marked down, because its recovery belongs to the lenders who bore the loss.
"""

import cash
import library_purse as purse
import loans
import owner_fee
import rounding
import shares

initializes: cash
initializes: loans
initializes: owner_fee
initializes: shares
exports: (
    shares.name, shares.symbol, shares.totalSupply, shares.balanceOf, shares.allowance, shares.transfer, shares.transferFrom,
    shares.approve, cash.asset, cash.spreadSeconds, loans.rateBp, loans.price, loans.principal, loans.pledged, loans.debtOf
)

event Deposit:
    sender: indexed(address)
    owner: indexed(address)
    assets: uint256
    shares: uint256

event Withdraw:
    sender: indexed(address)
    receiver: indexed(address)
    owner: indexed(address)
    assets: uint256
    shares: uint256

# Shares have this many more decimals than the asset, so the first whole token buys one whole share.
EXTRA_DECIMALS: constant(uint8) = 6
# The vault calculates as if somebody had deposited one unit of the asset for these shares.
VIRTUAL_SHARES: constant(uint256) = 10 ** 6
ASSET_DECIMALS_MAX: constant(uint256) = 30
# These limits prevent overflow.
ASSETS_MAX: constant(uint256) = 2 ** 112
SHARES_MAX: constant(uint256) = 2 ** 136
# Every library contract that pays coins has one of these views.
LIBRARY_VIEWS: constant(bytes4[4]) = [
    method_id("owed(address,address)", output_type=bytes4),
    method_id("due(address,address)", output_type=bytes4),
    method_id("released(address)", output_type=bytes4),
    method_id("pledged(address)", output_type=bytes4),
]
# Enough for each of them. It limits the gas that a fallback function can waste.
VIEW_GAS: constant(uint256) = 50_000

# The token that borrowers pledge. The zero address means coins.
collateral: public(immutable(address))
# Sets the price, earns a tenth of the interest as shares, and gets all income that is not in the asset.
owner: public(immutable(address))
decimals: public(immutable(uint8))
# Donations vest only while the stake is at least this amount, which is a thousandth of a token.
minimumStake: public(immutable(uint256))


@deploy
def __init__(_asset: address, _collateral: address, _owner: address, rate_bp: uint256, spread_seconds: uint256):
    assert _asset.is_contract, "the asset must be a token on this shard"
    assert _asset != _collateral, "the collateral must differ from the asset"
    assert _owner != empty(address), "no owner"
    purse._check_receiver(_owner)
    shares.__init__("Shares of a vault", "VAULT")
    cash.__init__(_asset, spread_seconds)
    loans.__init__(rate_bp)
    collateral = _collateral
    owner = _owner
    asset_decimals: uint256 = self._decimals_of(_asset)
    assert asset_decimals <= ASSET_DECIMALS_MAX, "the asset may have 30 decimals at most"
    decimals = convert(asset_decimals, uint8) + EXTRA_DECIMALS
    minimumStake = max(10 ** asset_decimals // 1_000, 1)


# ---- Lenders


@external
@nonreentrant
def deposit(assets: uint256, receiver: address) -> uint256:
    made: uint256 = self._to_shares(assets, False)
    self._enter(assets, made, receiver)
    return made


@external
@nonreentrant
def mint(made: uint256, receiver: address) -> uint256:
    assets: uint256 = self._to_assets(made, True)
    self._enter(assets, made, receiver)
    return assets


@external
@nonreentrant
def withdraw(assets: uint256, receiver: address, holder: address) -> uint256:
    given: uint256 = self._to_shares(assets, True)
    self._leave(assets, given, receiver, holder)
    return given


@external
@nonreentrant
def redeem(given: uint256, receiver: address, holder: address) -> uint256:
    assets: uint256 = self._to_assets(given, False)
    self._leave(assets, given, receiver, holder)
    return assets


@external
@nonreentrant
def accrue():
    """
    @notice Starts vesting new donations, as every deposit, withdrawal, loan and repayment does. Interest accrues without any call.
    """
    self._update_vesting()


@external
@view
def totalAssets() -> uint256:
    """
    @notice Returns the vested tokens plus the value of the loans, less the owner's fee on unpaid interest.
    """
    return self._total()


@external
@view
def convertToShares(assets: uint256) -> uint256:
    return self._to_shares(assets, False)


@external
@view
def convertToAssets(given: uint256) -> uint256:
    return self._to_assets(given, False)


@external
@view
def previewDeposit(assets: uint256) -> uint256:
    return self._to_shares(assets, False)


@external
@view
def previewMint(made: uint256) -> uint256:
    return self._to_assets(made, True)


@external
@view
def previewWithdraw(assets: uint256) -> uint256:
    return self._to_shares(assets, True)


@external
@view
def previewRedeem(given: uint256) -> uint256:
    return self._to_assets(given, False)


@external
@view
def maxDeposit(receiver: address) -> uint256:
    if loans._is_marked_down():
        return 0
    assets: uint256 = min(self._room(), self._to_assets(SHARES_MAX - shares.totalSupply, False))
    return assets if self._to_shares(assets, False) > 0 else 0


@external
@view
def maxMint(receiver: address) -> uint256:
    if loans._is_marked_down():
        return 0
    return min(self._to_shares(self._room(), False), SHARES_MAX - shares.totalSupply)


@external
@view
def maxWithdraw(holder: address) -> uint256:
    """
    @notice Tokens that are lent out can be withdrawn only after they are repaid.
    """
    return min(self._to_assets(shares.balanceOf[holder], False), cash._available())


@external
@view
def maxRedeem(holder: address) -> uint256:
    return min(shares.balanceOf[holder], self._to_shares(cash._available() + 1, True) - 1)


# ---- Borrowers


@external
@nonreentrant
def setPrice(new: uint256):
    """
    @notice Sets the collateral's price. Take it from a trusted source, and never from a single pool, which one trade can move.
    """
    assert msg.sender == owner, "only the owner"
    loans._set_price(new)


@external
@payable
@nonreentrant
def pledge(amount: uint256):
    """
    @notice Deposits collateral.
    """
    purse._take(collateral, amount)
    loans._pledge(msg.sender, amount)
    purse._note(convert(b"collateral", bytes32), msg.sender, self, collateral, amount)


@external
@nonreentrant
def release(amount: uint256, to: address):
    """
    @notice Withdraws collateral that the caller's debt does not need.
    """
    loans._release(msg.sender, amount)
    self._pay_collateral(convert(b"collateral", bytes32), to, amount)


@external
@nonreentrant
def borrow(amount: uint256, to: address):
    """
    @notice Borrows up to 70 % of the value of the caller's collateral.
    """
    assert amount <= cash._available(), "the vault has too little"
    loans._borrow(msg.sender, amount)
    owner_fee._note_loan(amount)
    purse._note(convert(b"loan", bytes32), self, to, cash.asset, amount)
    cash._pay(to, amount)
    self._update_vesting()


@external
@nonreentrant
def repay(borrower: address, most: uint256) -> uint256:
    """
    @notice Repays a debt, up to `most`.
    @return The amount paid.
    """
    amount: uint256 = min(most, loans._debt(borrower))
    self._repay(borrower, amount, 0)
    return amount


@external
@nonreentrant
def liquidate(borrower: address, most: uint256, to: address) -> uint256:
    """
    @notice Repays up to `most` of a debt that exceeds 80 % of its collateral's value, in exchange for collateral worth 5 % more.
    @return The collateral received.
    """
    amount: uint256 = 0
    seized: uint256 = 0
    amount, seized = loans._liquidation(borrower, most)
    self._repay(borrower, amount, seized)
    self._pay_collateral(convert(b"liquidation", bytes32), to, seized)
    return seized


# ---- Other income


@external
@payable
def __default__():
    """
    @notice Accepts coins that a contract pays, such as a market's fee. A user's plain payment is a mistaken `pledge`, and is rejected.
            If the collateral is coins, only library contracts may pay, because any other contract could be a borrower's wallet.
    """
    assert len(msg.data) == 0, "no such function"
    assert msg.sender != tx.origin and (collateral != purse.COINS or self._is_library(msg.sender)), "call pledge to deposit collateral"


@external
@nonreentrant
def sweep(token: address, to: address) -> uint256:
    """
    @notice Pays the owner the vault's coins, or a token other than the asset, except for pledged collateral. Returns the amount.
            The owner chooses the receiver. Others can only have a contract paid.
    """
    purse._authorize(owner, to)
    assert token != cash.asset, "the asset belongs to the shareholders"
    amount: uint256 = purse._held(token)
    if token == collateral:
        amount = rounding._excess(amount, loans.pledgedTotal)
    assert amount > 0, "nothing to withdraw"
    log purse.Paid(stream=convert(b"other income", bytes32), payer=self, payee=owner, token=token, amount=amount)
    assets: uint256 = cash._balance()
    purse._give(token, to, amount)
    # Some tokens have a second address, under which deposits or collateral would look like income.
    assert cash._balance() >= assets and purse._held(collateral) >= loans.pledgedTotal, "deposits and collateral cannot be paid out"
    return amount


# ---- Accounting


@internal
def _enter(assets: uint256, made: uint256, receiver: address):
    purse._check_holder(receiver)
    assert not loans._is_marked_down(), "a bad loan must be repaid or liquidated first"
    assert made > 0, "too little for a share"
    assert assets <= self._room() and shares.totalSupply + made <= SHARES_MAX, "more than the vault can count"
    cash._collect(assets)
    shares._mint(receiver, made)
    purse._note(convert(b"deposit", bytes32), msg.sender, self, cash.asset, assets)
    log Deposit(sender=msg.sender, owner=receiver, assets=assets, shares=made)
    self._update_vesting()


@internal
def _leave(assets: uint256, given: uint256, receiver: address, holder: address):
    purse._check_receiver(receiver)
    assert assets <= cash._available(), "lent, and not back yet"
    shares._spend(holder, given)
    shares._burn(holder, given)
    purse._note(convert(b"deposit", bytes32), self, receiver, cash.asset, assets)
    log Withdraw(sender=msg.sender, receiver=receiver, owner=holder, assets=assets, shares=given)
    cash._pay(receiver, assets)
    self._update_vesting()


@internal
def _repay(borrower: address, amount: uint256, seized: uint256):
    """
    Takes the caller's payment for a debt, and mints shares for the owner's fee on its interest.
    """
    cash._collect(amount)
    principal: uint256 = loans._repay(borrower, amount, seized)
    purse._note(convert(b"loan", bytes32), msg.sender, self, cash.asset, principal)
    if amount > principal:
        log purse.Paid(stream=convert(b"interest", bytes32), payer=msg.sender, payee=self, token=cash.asset, amount=amount - principal)
    lent: uint256 = loans._value()
    fee: uint256 = owner_fee._note_payment(amount, principal, lent)
    # The owner buys shares with the fee, at the price that excludes it.
    made: uint256 = fee * (shares.totalSupply + VIRTUAL_SHARES) // (rounding._excess(self._total_with(lent), fee) + 1)
    if made > 0:
        shares._mint(owner, min(made, SHARES_MAX - shares.totalSupply))
    self._update_vesting()


@internal
def _pay_collateral(stream: bytes32, to: address, amount: uint256):
    purse._note(stream, self, to, collateral, amount)
    purse._give(collateral, to, amount)


@internal
def _update_vesting():
    """
    Lets donations vest if the shares cost `minimumStake` at the first price or are worth that now, and pauses them otherwise.
    """
    supply: uint256 = shares.totalSupply
    if supply == 0:
        # Whatever the virtual shares have earned goes to the next depositors, and the share price starts again.
        cash._pause_all()
    elif supply >= minimumStake * VIRTUAL_SHARES or self._to_assets(supply, False) >= minimumStake:
        cash._vest()
    else:
        cash._pause()


@internal
@view
def _total() -> uint256:
    return self._total_with(loans._value())


@internal
@view
def _total_with(lent: uint256) -> uint256:
    return cash._available() + lent - owner_fee._reserved(lent)


@internal
@view
def _room() -> uint256:
    """
    Returns how many more units of the asset the vault accepts.
    """
    return rounding._excess(ASSETS_MAX, min(cash._balance(), ASSETS_MAX) + loans._value())


@internal
@view
def _to_shares(assets: uint256, rounds_up: bool) -> uint256:
    product: uint256 = assets * (shares.totalSupply + VIRTUAL_SHARES)
    total: uint256 = self._total() + 1
    return rounding._divide_up(product, total) if rounds_up else product // total


@internal
@view
def _to_assets(given: uint256, rounds_up: bool) -> uint256:
    product: uint256 = given * (self._total() + 1)
    supply: uint256 = shares.totalSupply + VIRTUAL_SHARES
    return rounding._divide_up(product, supply) if rounds_up else product // supply


@internal
@view
def _is_library(payer: address) -> bool:
    """
    Returns whether a contract responds to one of `LIBRARY_VIEWS`.
    """
    for getter: bytes4 in LIBRARY_VIEWS:
        succeeded: bool = False
        result: Bytes[32] = b""
        succeeded, result = raw_call(
            payer, concat(getter, abi_encode(self, purse.COINS)), max_outsize=32, gas=VIEW_GAS, is_static_call=True, revert_on_failure=False
        )
        if succeeded and len(result) == 32:
            return True
    return False


@internal
@view
def _decimals_of(token: address) -> uint256:
    """
    Returns the token's decimals, or 18 if it lacks that optional function.
    """
    succeeded: bool = False
    result: Bytes[32] = b""
    succeeded, result = raw_call(token, method_id("decimals()"), max_outsize=32, is_static_call=True, revert_on_failure=False)
    return convert(result, uint256) if succeeded and len(result) == 32 else 18
