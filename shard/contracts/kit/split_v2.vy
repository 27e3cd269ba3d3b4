# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Divides whatever it receives, in coins or in a token (ERC-20), between payees with fixed shares.
@notice Each payee withdraws its part, and the last one has the rest, so nothing is left over. A part is worked out from all that ever
        came in: it does not depend on who withdraws when. Income of other shards waits there, at the same address, until somebody sends
        it to the home shard, where it is divided.
"""

from ethereum.ercs import IERC20
import purse_v2 as purse

interface Outbox:
    def transfer(shard: uint32, to: address): payable

interface Token:
    def sendTo(shard: uint32, to: address, amount: uint256) -> bytes32: payable

PAYEES_MAX: constant(uint256) = 32
OUTBOX: constant(Outbox) = Outbox(0x0000000000000000000000000000000000005A01)
HOME_CHAIN: immutable(uint256)

homeShard: public(immutable(uint32))
payees: public(DynArray[address, PAYEES_MAX])
shares: public(DynArray[uint256, PAYEES_MAX])
sharesTotal: public(uint256)
# By token, and by account and token.
paidTotal: public(HashMap[address, uint256])
paid: public(HashMap[address, HashMap[address, uint256]])


@deploy
def __init__(_payees: DynArray[address, PAYEES_MAX], _shares: DynArray[uint256, PAYEES_MAX], home: uint32, first_chain: uint256):
    """
    @notice `first_chain` is the chain id of shard 0.
    """
    assert len(_payees) > 0 and len(_payees) == len(_shares), "a share for each payee"
    for i: uint256 in range(len(_payees), bound=PAYEES_MAX):
        assert _payees[i] != empty(address) and _payees[i] not in self.payees, "each payee once"
        assert 0 < _shares[i] and _shares[i] < 2 ** 64, "a share is 1 or more"
        self.payees.append(_payees[i])
        self.shares.append(_shares[i])
        self.sharesTotal += _shares[i]
    homeShard = home
    HOME_CHAIN = first_chain + convert(home, uint256)


@external
@payable
def __default__():
    pass


@external
@view
def due(payee: address, token: address) -> uint256:
    """
    @notice What a payee can withdraw on the home shard.
    """
    return self._due(payee, token)


@external
@nonreentrant
def withdraw(payee: address, token: address, to: address) -> uint256:
    """
    @notice Pays a payee's part. The payee names the receiver. Anybody else can only have a contract paid to itself.
    @dev An account without code may be an alias. Coins on an alias go to the refund address of its next message, which a stranger may send.
    """
    assert chain.id == HOME_CHAIN, "only on the home shard"
    assert to != empty(address), "no receiver"
    assert to == payee or msg.sender == payee, "only the payee names another receiver"
    assert payee.is_contract or msg.sender == payee, "only the account can withdraw"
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
    @notice Sends what came in on this shard to the home shard. For a token, attach what its `quoteTo` asks for, and what is not used of
            it goes to the payees.
    """
    assert chain.id != HOME_CHAIN, "this is the home shard"
    if token == empty(address):
        extcall OUTBOX.transfer(homeShard, self, value=self.balance)
    else:
        extcall Token(token).sendTo(homeShard, self, staticcall IERC20(token).balanceOf(self), value=msg.value)


@internal
@view
def _due(payee: address, token: address) -> uint256:
    rest: uint256 = self.paidTotal[token]
    rest += self.balance if token == empty(address) else staticcall IERC20(token).balanceOf(self)
    left: uint256 = self.sharesTotal
    for i: uint256 in range(len(self.payees), bound=PAYEES_MAX):
        part: uint256 = rest * self.shares[i] // left
        if self.payees[i] == payee:
            return part - self.paid[payee][token]
        rest -= part
        left -= self.shares[i]
    return 0
