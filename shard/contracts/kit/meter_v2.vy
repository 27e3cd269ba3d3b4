# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Prepaid balances, which signed vouchers draw down: one transaction settles any number of small payments.
@notice A user deposits for one provider. With each use, the user signs the whole amount used so far (EIP-712). The provider needs only the
        newest voucher, and redeems it when it likes. To leave, the user gives notice, so that the provider can still redeem.
"""

import library_purse as purse

initializes: purse
exports: (purse.owed, purse.withdraw)

event Closing:
    user: indexed(address)
    provider: indexed(address)
    token: address
    time: uint256

struct Account:
    deposited: uint256
    used: uint256
    # Vouchers of earlier periods are worth nothing.
    period: uint256
    # Seconds since 1970 from which on the user may take the rest; 0: no notice was given.
    closes: uint256

DOMAIN: constant(bytes32) = keccak256("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)")
VOUCHER: constant(bytes32) = keccak256("Voucher(address provider,address token,uint256 period,uint256 total)")
NOTICE_SECONDS_MAX: constant(uint256) = 2_592_000

noticeSeconds: public(immutable(uint256))
# By user, provider and token.
accounts: public(HashMap[address, HashMap[address, HashMap[address, Account]]])


@deploy
def __init__(notice_seconds: uint256):
    assert notice_seconds <= NOTICE_SECONDS_MAX, "a notice of 30 days at most"
    noticeSeconds = notice_seconds


@external
@payable
@nonreentrant
def deposit(user: address, provider: address, token: address, amount: uint256):
    """
    @notice Adds to a user's balance with a provider. Anybody may pay.
    """
    assert user != empty(address) and provider != empty(address), "no user or no provider"
    purse._check_receiver(user)
    purse._check_receiver(provider)
    purse._take(token, amount)
    self.accounts[user][provider][token].deposited += amount
    purse._note(convert(b"deposit", bytes32), msg.sender, self, token, amount)


@external
@nonreentrant
def redeem(user: address, provider: address, token: address, total: uint256, signature: Bytes[65]) -> uint256:
    """
    @notice Pays the provider what a voucher has more than the last one, as far as the balance goes. Anybody may bring it.
    @return The payment, which the provider can withdraw.
    """
    account: Account = self.accounts[user][provider][token]
    assert self._signer(self._digest(provider, token, account.period, total), signature) == user, "not signed by the user"
    covered: uint256 = min(total, account.deposited)
    assert covered > account.used, "redeemed already, or not covered"
    amount: uint256 = covered - account.used
    self.accounts[user][provider][token].used = covered
    # Until now the money was the user's, who has only deposited it.
    purse._note(convert(b"use", bytes32), self, user, token, amount)
    purse._credit(convert(b"use", bytes32), user, provider, token, amount)
    return amount


@external
def close(provider: address, token: address):
    """
    @notice Gives notice: after it, the caller can take the rest of a balance.
    """
    account: Account = self.accounts[msg.sender][provider][token]
    assert account.deposited > account.used, "nothing is left"
    assert account.closes == 0, "notice was given"
    time: uint256 = block.timestamp + noticeSeconds
    self.accounts[msg.sender][provider][token].closes = time
    log Closing(user=msg.sender, provider=provider, token=token, time=time)


@external
@nonreentrant
def takeBack(provider: address, token: address, to: address) -> uint256:
    """
    @notice Takes the rest once the notice is over. All vouchers end with it.
    """
    account: Account = self.accounts[msg.sender][provider][token]
    assert account.closes > 0 and block.timestamp >= account.closes, "give notice with close, and wait for its end"
    rest: uint256 = account.deposited - account.used
    self.accounts[msg.sender][provider][token] = Account(deposited=0, used=0, period=account.period + 1, closes=0)
    purse._note(convert(b"deposit", bytes32), self, to, token, rest)
    purse._give(token, to, rest)
    return rest


@external
@view
def left(user: address, provider: address, token: address) -> uint256:
    """
    @notice What is not redeemed yet.
    """
    return self.accounts[user][provider][token].deposited - self.accounts[user][provider][token].used


@external
@view
def limit(user: address, provider: address, token: address) -> uint256:
    """
    @notice The highest total of a voucher for which a provider should still work. It is 0 once the user has given notice, however much is
            deposited after that, because the user can take it back at any time then.
    """
    account: Account = self.accounts[user][provider][token]
    return account.deposited if account.closes == 0 else 0


@external
@view
def digest(user: address, provider: address, token: address, total: uint256) -> bytes32:
    """
    @notice What the user signs (EIP-712).
    """
    return self._digest(provider, token, self.accounts[user][provider][token].period, total)


@internal
@view
def _digest(provider: address, token: address, period: uint256, total: uint256) -> bytes32:
    domain: bytes32 = keccak256(abi_encode(DOMAIN, keccak256("Meter"), keccak256("1"), chain.id, self))
    voucher: bytes32 = keccak256(abi_encode(VOUCHER, provider, token, period, total))
    return keccak256(concat(b"\x19\x01", domain, voucher))


@internal
@pure
def _signer(digest: bytes32, signature: Bytes[65]) -> address:
    assert len(signature) == 65, "a signature has 65 bytes"
    r: uint256 = extract32(signature, 0, output_type=uint256)
    s: uint256 = extract32(signature, 32, output_type=uint256)
    signer: address = ecrecover(digest, convert(slice(signature, 64, 1), uint256), r, s)
    assert signer != empty(address), "not a signature"
    return signer
