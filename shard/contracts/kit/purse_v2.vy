# pragma version ==0.4.3
# pragma evm-version prague
"""
@title What the contracts of the kit share: money that a contract takes, owes and pays, in coins or in a token (ERC-20).
@notice Nobody is paid during somebody else's call. What an account earned waits here until it is withdrawn, so a receiver that reverts
        harms only itself. The zero address as token means coins.
"""

from ethereum.ercs import IERC20

event Paid:
    stream: indexed(bytes32)
    payer: indexed(address)
    payee: indexed(address)
    token: address
    amount: uint256

# Money that changes its place and is nobody's income, such as a deposit, a trade or a refund.
event Moved:
    stream: indexed(bytes32)
    payer: indexed(address)
    payee: indexed(address)
    token: address
    amount: uint256

# By account and token.
owed: public(HashMap[address, HashMap[address, uint256]])


@external
@nonreentrant
def withdraw(account: address, token: address, to: address) -> uint256:
    """
    @notice Pays what an account earned. The account names the receiver. Anybody else can only have a contract paid to itself.
    @dev An account without code may be an alias. Coins on an alias go to the refund address of its next message, which a stranger may send.
    """
    assert to != empty(address), "no receiver"
    assert to == account or msg.sender == account, "only the account names another receiver"
    assert account.is_contract or msg.sender == account, "only the account can withdraw"
    amount: uint256 = self.owed[account][token]
    assert amount > 0, "nothing to withdraw"
    self.owed[account][token] = 0
    self._give(token, to, amount)
    return amount


@internal
def _credit(stream: bytes32, payer: address, payee: address, token: address, amount: uint256):
    """
    An income, which the payee can withdraw.
    """
    if amount > 0:
        self.owed[payee][token] += amount
        log Paid(stream=stream, payer=payer, payee=payee, token=token, amount=amount)


@internal
def _return(stream: bytes32, account: address, token: address, amount: uint256):
    """
    What goes back to its owner, or changes hands as no income. The account can withdraw it.
    """
    if amount > 0:
        self.owed[account][token] += amount
        log Moved(stream=stream, payer=self, payee=account, token=token, amount=amount)


@internal
@payable
def _take(token: address, amount: uint256):
    """
    From the caller: exactly the amount, also where a token keeps a part of what it moves.
    """
    if token == empty(address):
        assert msg.value == amount, "attach exactly the amount"
        return
    assert msg.value == 0, "pay with the token, not with coins"
    self._pull(token, amount)


@internal
def _pull(token: address, amount: uint256):
    """
    Tokens from the caller, who has approved them.
    """
    before: uint256 = staticcall IERC20(token).balanceOf(self)
    assert extcall IERC20(token).transferFrom(msg.sender, self, amount, default_return_value=True), "token not paid"
    assert staticcall IERC20(token).balanceOf(self) == before + amount, "the token kept a part"


@internal
def _give(token: address, to: address, amount: uint256):
    if token == empty(address):
        raw_call(to, b"", value=amount)
    else:
        assert extcall IERC20(token).transfer(to, amount, default_return_value=True), "token not paid"


@internal
def _note(stream: bytes32, payer: address, payee: address, token: address, amount: uint256):
    if amount > 0:
        log Moved(stream=stream, payer=payer, payee=payee, token=token, amount=amount)
