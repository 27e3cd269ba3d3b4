# pragma version ==0.4.3
# pragma evm-version prague
"""
@title The money that a library contract takes, owes and pays, in coins or in an ERC-20 token.
@notice Earnings wait here until they are withdrawn, so a receiver that reverts harms only itself. The zero address as a token means coins.
        Every payment goes through `_give`, which rejects the receivers that would lose it.
@dev Rollups and bridges import purse.vy or purse_v2.vy instead. Those files cannot change, because deployed addresses depend on them.
"""

from ethereum.ercs import IERC20
import token_support

event Paid:
    stream: indexed(bytes32)
    payer: indexed(address)
    payee: indexed(address)
    token: address
    amount: uint256

# A payment that is nobody's income, such as a deposit, a trade or a refund.
event Moved:
    stream: indexed(bytes32)
    payer: indexed(address)
    payee: indexed(address)
    token: address
    amount: uint256

COINS: constant(address) = empty(address)
INBOX: constant(address) = 0x0000000000000000000000000000000000005a02
# The number of channels in Outbox.
CHAINS_MAX: constant(uint256) = 64

# By account and token.
owed: public(HashMap[address, HashMap[address, uint256]])


@external
@nonreentrant
def withdraw(account: address, token: address, to: address) -> uint256:
    """
    @notice Pays an account's earnings, and returns the amount. The account chooses the receiver. Others can only have a contract paid.
    """
    return self._withdraw(account, token, to)


@internal
def _withdraw(account: address, token: address, to: address) -> uint256:
    self._authorize(account, to)
    amount: uint256 = self.owed[account][token]
    assert amount > 0, "nothing to withdraw"
    self.owed[account][token] = 0
    self._give(token, to, amount)
    return amount


@internal
@view
def _authorize(account: address, to: address):
    """
    Reverts unless the caller may have an account's money paid to `to`.
    An account without code may be an alias, whose owner may be unable to move tokens from there. Before protocol version 5, a stranger can
    also take its coins. So such an account must call. An alias cannot call on its owner's own shard, so there the owner calls for it.
    """
    if msg.sender == account or self._is_callers_alias(account):
        return
    assert to == account, "only the account names another receiver"
    assert account.is_contract, "only the account can withdraw"


@internal
def _credit(stream: bytes32, payer: address, payee: address, token: address, amount: uint256):
    """
    Records income, which the payee can withdraw.
    """
    if amount > 0:
        self.owed[payee][token] += amount
        log Paid(stream=stream, payer=payer, payee=payee, token=token, amount=amount)


@internal
def _return(stream: bytes32, account: address, token: address, amount: uint256):
    """
    Records a refund, which the account can withdraw.
    """
    if amount > 0:
        self.owed[account][token] += amount
        log Moved(stream=stream, payer=self, payee=account, token=token, amount=amount)


@internal
def _return_coins_now(stream: bytes32, amount: uint256):
    """
    Pays change to the caller. An alias's change joins its message's refund. A caller that rejects the coins can withdraw them instead.
    Call this last: it runs foreign code.
    """
    if amount == 0:
        return
    if raw_call(msg.sender, b"", value=amount, revert_on_failure=False):
        self._note(stream, self, msg.sender, COINS, amount)
    else:
        self._return(stream, msg.sender, COINS, amount)


@internal
@payable
def _take(token: address, amount: uint256):
    """
    Takes exactly the amount from the caller, as attached coins or as approved tokens.
    """
    if token == COINS:
        assert msg.value == amount, "attach exactly the amount"
        return
    assert msg.value == 0, "pay with the token, not with coins"
    self._pull(token, amount)


@internal
def _pull(token: address, amount: uint256):
    """
    Takes approved tokens from the caller. Reverts if the token charges a fee on the transfer.
    """
    before: uint256 = staticcall IERC20(token).balanceOf(self)
    assert extcall IERC20(token).transferFrom(msg.sender, self, amount, default_return_value=True), "token not paid"
    assert staticcall IERC20(token).balanceOf(self) == before + amount, "the token kept a part"


@internal
def _give(token: address, to: address, amount: uint256):
    self._check_holder(to)
    if token == COINS:
        # They would join the message's refund, whose address a stranger may have chosen. Tokens stay on an alias, so it may receive those.
        assert not self._is_calling_alias(to), "an alias cannot keep coins: specify an account on this shard"
        raw_call(to, b"", value=amount)
    else:
        assert extcall IERC20(token).transfer(to, amount, default_return_value=True), "token not paid"


@internal
def _note(stream: bytes32, payer: address, payee: address, token: address, amount: uint256):
    if amount > 0:
        log Moved(stream=stream, payer=payer, payee=payee, token=token, amount=amount)


@internal
@view
def _check_receiver(to: address):
    assert to != empty(address), "no receiver"
    assert to != self, "the contract cannot pay itself"


@internal
@view
def _check_holder(to: address):
    """
    Reverts if `to` could never move an asset that it receives on this shard.
    """
    self._check_receiver(to)
    assert not self._is_callers_alias(to), "an alias cannot act on its owner's shard: specify another receiver"


@internal
@view
def _held(token: address) -> uint256:
    """
    Returns this contract's balance of coins or of a token. A token that is not deployed on this shard has none.
    """
    if token == COINS:
        return self.balance
    if not token.is_contract:
        return 0
    return staticcall IERC20(token).balanceOf(self)


@internal
@view
def _is_callers_alias(account: address) -> bool:
    """
    Returns whether the account is the alias that represents the caller on other shards.
    """
    if account == msg.sender or account.is_contract:
        return False
    # No system contract returns this shard's number, and hashing every number is cheaper than asking Outbox about each.
    for shard: uint256 in range(CHAINS_MAX):
        digest: bytes32 = keccak256(concat(b"shardnet.alias", convert(convert(shard, uint32), bytes4), convert(msg.sender, bytes20)))
        if convert(digest, uint256) % 2 ** 160 == convert(account, uint256):
            return not token_support._is_other_chain(shard)
    return False


@internal
@view
def _is_calling_alias(account: address) -> bool:
    """
    Returns whether the account is the alias whose message is being delivered.
    Before protocol version 3, that is also true for the sender of a transaction without a tip.
    """
    if account != tx.origin or not INBOX.is_contract:
        return False
    has_function: bool = False
    result: Bytes[32] = b""
    has_function, result = raw_call(INBOX, method_id("isDelivering()"), max_outsize=32, is_static_call=True, revert_on_failure=False)
    if has_function:
        return convert(result, uint256) != 0
    # The older Inbox lacks that function, but no delivery pays more than the base fee. A price of zero is a gas estimate.
    return 0 < tx.gasprice and tx.gasprice <= block.basefee
