# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Divides its income, in coins or ERC-20 tokens, among payees with fixed shares.
@notice Shares apply to all income ever received, so the order of withdrawals does not matter, and nothing is left over. Coins and
        cross-shard tokens that arrive on another shard wait there until somebody sends them to the home shard, where they are divided.
        A plain ERC-20 cannot move, so it is divided on the shard where it arrived.
@dev On each shard, a token is either divided or sent home, but never both. Otherwise a payee could withdraw its share, send the rest
     home, and get a share of that too. The zero address as a token means coins.
"""

from ethereum.ercs import IERC20
import library_purse as purse
import token_support

interface Outbox:
    def transfer(shard: uint32, to: address): payable

interface Token:
    def sendTo(shard: uint32, to: address, amount: uint256) -> bytes32: payable

PAYEES_MAX: constant(uint256) = 32
OUTBOX: constant(Outbox) = Outbox(0x0000000000000000000000000000000000005A01)
DETERMINISTIC_DEPLOYER: constant(address) = 0x4e59b44847b379578588920cA78FbF26c0B4956C
# Several times the gas that `quoteTo` uses in the standard tokens. A caller who starves that call, to make a cross-shard token look plain,
# is left with a 64th of this, which is too little to withdraw.
QUOTE_GAS: constant(uint256) = 100_000

HOME_CHAIN: immutable(uint256)
# Whether this address can only hold the same split on the home shard, and anybody can deploy it there. After a plain CREATE, the address
# may stay empty there or belong to another contract, so nothing is sent home.
HAS_TWIN: immutable(bool)

homeShard: public(immutable(uint32))
payees: public(DynArray[address, PAYEES_MAX])
shares: public(DynArray[uint256, PAYEES_MAX])
sharesTotal: public(uint256)
# Withdrawals on this shard: by token, and by payee and token.
paidTotal: public(HashMap[address, uint256])
paid: public(HashMap[address, HashMap[address, uint256]])


@deploy
def __init__(_payees: DynArray[address, PAYEES_MAX], _shares: DynArray[uint256, PAYEES_MAX], home: uint32, first_chain: uint256):
    """
    @notice `first_chain` is the chain id of shard 0.
    """
    # With a wrong `home` or `first_chain`, no shard would pay out the coins.
    token_support._check_arguments("", "", home, first_chain)
    assert len(_payees) > 0 and len(_payees) == len(_shares), "a share for each payee"
    for i: uint256 in range(len(_payees), bound=PAYEES_MAX):
        assert _payees[i] != empty(address) and _payees[i] not in self.payees, "each payee once"
        purse._check_receiver(_payees[i])
        assert 0 < _shares[i] and _shares[i] < 2 ** 64, "a share is 1 or more"
        self.payees.append(_payees[i])
        self.shares.append(_shares[i])
        self.sharesTotal += _shares[i]
    homeShard = home
    HOME_CHAIN = first_chain + convert(home, uint256)
    HAS_TWIN = msg.sender == DETERMINISTIC_DEPLOYER


@external
@payable
def __default__():
    pass


@external
@view
def due(payee: address, token: address) -> uint256:
    """
    @notice Returns a payee's share of the balance on this shard. Unless `isDividedHere`, that balance must be sent home first.
    """
    return self._due(payee, token)


@external
@view
def isDividedHere(token: address) -> bool:
    """
    @notice Returns True if payees withdraw a token on this shard, and False if `sendHome` forwards it.
    """
    return self._is_divided_here(token)


@external
@nonreentrant
def withdraw(payee: address, token: address, to: address) -> uint256:
    """
    @notice Pays a payee's share, and returns the amount. The payee chooses the receiver. Others can only have a contract paid.
    """
    assert self._is_divided_here(token), "call sendHome, then withdraw on the home shard"
    purse._authorize(payee, to)
    amount: uint256 = self._due(payee, token)
    assert amount > 0, "nothing to withdraw"
    self.paidTotal[token] += amount
    self.paid[payee][token] += amount
    log purse.Paid(stream=convert(b"share", bytes32), payer=self, payee=payee, token=token, amount=amount)
    purse._give(token, to, amount)
    return amount


@external
@payable
@nonreentrant
def sendHome(token: address):
    """
    @notice Sends this shard's balance of coins or of a cross-shard token to the home shard. For a token, attach the fee that its `quoteTo`
            returns. The unused part of the fee goes to the payees.
    """
    assert not self._is_divided_here(token), "withdraw it on this shard"
    if token == empty(address):
        extcall OUTBOX.transfer(homeShard, self, value=self.balance)
    else:
        extcall Token(token).sendTo(homeShard, self, staticcall IERC20(token).balanceOf(self), value=msg.value)


@internal
@view
def _is_divided_here(token: address) -> bool:
    # The first withdrawal decides for good, even if the token is upgraded later.
    if chain.id == HOME_CHAIN or not HAS_TWIN or self.paidTotal[token] > 0:
        return True
    return token != empty(address) and not self._is_cross_shard(token)


@internal
@view
def _is_cross_shard(token: address) -> bool:
    """
    Returns whether a token quotes a fee for a transfer to the home shard.
    """
    success: bool = False
    fee: Bytes[32] = b""
    success, fee = raw_call(
        token, abi_encode(homeShard, method_id=method_id("quoteTo(uint32)")),
        max_outsize=32, gas=QUOTE_GAS, is_static_call=True, revert_on_failure=False,
    )
    return success and len(fee) == 32


@internal
@view
def _due(payee: address, token: address) -> uint256:
    rest: uint256 = self.paidTotal[token]
    rest += self.balance if token == empty(address) else staticcall IERC20(token).balanceOf(self)
    left: uint256 = self.sharesTotal
    for i: uint256 in range(len(self.payees), bound=PAYEES_MAX):
        share: uint256 = self.shares[i]
        # This equals `rest * share // left`, but no balance can overflow it.
        part: uint256 = rest // left * share + rest % left * share // left
        if self.payees[i] == payee:
            return part - self.paid[payee][token]
        rest -= part
        left -= share
    return 0
