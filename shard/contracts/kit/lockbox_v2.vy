# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Locks coins and tokens at home, and mints tokens that stand for them on the other chain.
@notice The lockboxes have the same address on both chains. What cannot be paid out there comes back to its sender. For each of them, what
        is locked here is what is minted there and on its way.
"""

import aliases
import purse_v2 as purse

initializes: aliases
initializes: purse
exports: (aliases.isAlias, purse.owed, purse.withdraw)

interface Gateway:
    def addressThere(account: address) -> Bytes[58]: view
    def sendMessage(recipient: Bytes[58], payload: Bytes[1024], attributes: DynArray[Bytes[36], 1]) -> bytes32: payable

interface Token:
    def symbol() -> String[32]: view
    def decimals() -> uint8: view
    def balanceOf(owner: address) -> uint256: view
    def crosschainBurn(holder: address, amount: uint256): nonpayable
    def begin(origin: address, symbol: String[32], decimals: uint8): nonpayable

RECEIVED: constant(bytes4) = method_id("receiveMessage(bytes32,bytes,bytes)", output_type=bytes4)
# Of a payout, so that enough is left to send it back.
PAYOUT_GAS: constant(uint256) = 150_000

# What is sent: `origin` is the token, or 0 for coins, on the chain where they are locked.
struct Transfer:
    origin: address
    isLocked: bool
    isReturn: bool
    sender: address
    to: address
    amount: uint256
    symbol: String[32]
    decimals: uint8

event Sent:
    id: indexed(bytes32)
    sender: indexed(address)
    to: indexed(address)
    token: address
    amount: uint256

event Arrived:
    id: indexed(bytes32)
    to: indexed(address)
    token: address
    amount: uint256
    isReturn: bool

event Refused:
    id: indexed(bytes32)
    returned: bytes32

GATEWAY: immutable(Gateway)
MODEL: immutable(address)
# Wei of coins (0), or amounts of tokens.
locked: public(HashMap[address, uint256])
# The token here that stands for one there, and the reverse.
tokenOf: public(HashMap[address, address])
isMinted: public(HashMap[address, bool])


@deploy
def __init__(gateway: Gateway, model: address):
    """
    @notice `model` is the contract that tokens are copies of.
    """
    GATEWAY = gateway
    MODEL = model


@external
@payable
@nonreentrant
def send(token: address, to: address, amount: uint256) -> bytes32:
    """
    @notice Sends to an account of the other chain: coins (token 0), a token, or one that this lockbox minted, which goes home.
    """
    transfer: Transfer = Transfer(
        origin=token, isLocked=True, isReturn=False, sender=msg.sender, to=to, amount=amount, symbol="COIN", decimals=18
    )
    assert amount > 0, "nothing to send"
    aliases._note_caller()
    if token == empty(address):
        assert msg.value == amount, "the value is not the amount"
        self.locked[token] += amount
    else:
        assert msg.value == 0, "coins and a token"
        transfer.symbol = staticcall Token(token).symbol()
        transfer.decimals = staticcall Token(token).decimals()
        if self.isMinted[token]:
            extcall Token(token).crosschainBurn(msg.sender, amount)
            transfer.isLocked = False
            transfer.origin = self._origin(token)
        else:
            before: uint256 = staticcall Token(token).balanceOf(self)
            data: Bytes[100] = abi_encode(msg.sender, self, amount, method_id=method_id("transferFrom(address,address,uint256)"))
            assert self._call(token, data), "the token refuses"
            # some tokens keep a part
            transfer.amount = staticcall Token(token).balanceOf(self) - before
            self.locked[token] += transfer.amount
    id: bytes32 = self._send(transfer)
    log Sent(id=id, sender=msg.sender, to=to, token=token, amount=transfer.amount)
    return id


@external
@payable
@nonreentrant
def receiveMessage(id: bytes32, sender: Bytes[58], payload: Bytes[1024]) -> bytes4:
    """
    @notice Called by the gateway (ERC-7786): pays out what the lockbox on the other chain has sent.
    """
    assert msg.sender == GATEWAY.address and msg.value == 0, "only the gateway"
    assert keccak256(sender) == keccak256(staticcall GATEWAY.addressThere(self)), "only the lockbox"
    transfer: Transfer = abi_decode(payload, Transfer)
    token: address = transfer.origin
    success: bool = False
    if transfer.isLocked:
        token = self._token(transfer)
        success = self._call(token, abi_encode(transfer.to, transfer.amount, method_id=method_id("crosschainMint(address,uint256)")))
    else:
        self.locked[token] -= transfer.amount
        if not transfer.isReturn and transfer.to in [empty(address), self, token]:
            # with these it would be lost
            success = False
        elif token == empty(address) and aliases.isAlias[transfer.to]:
            purse._return(convert(b"bridge", bytes32), transfer.to, token, transfer.amount)
            success = True
        elif token == empty(address):
            success = raw_call(transfer.to, b"", value=transfer.amount, gas=PAYOUT_GAS, revert_on_failure=False)
        else:
            success = self._call(token, abi_encode(transfer.to, transfer.amount, method_id=method_id("transfer(address,uint256)")))
    if success:
        log Arrived(id=id, to=transfer.to, token=token, amount=transfer.amount, isReturn=transfer.isReturn)
        return RECEIVED
    # Back to the sender. If that fails, too, the gateway keeps the message, and anybody can repeat it.
    assert not transfer.isReturn, "its sender does not take it back"
    if not transfer.isLocked:
        self.locked[token] += transfer.amount
    transfer.isLocked = not transfer.isLocked
    transfer.isReturn = True
    transfer.to = transfer.sender
    transfer.sender = self
    log Refused(id=id, returned=self._send(transfer))
    return RECEIVED


@internal
def _send(transfer: Transfer) -> bytes32:
    return extcall GATEWAY.sendMessage(staticcall GATEWAY.addressThere(self), abi_encode(transfer), [])


@internal
@view
def _origin(token: address) -> address:
    data: Bytes[32] = raw_call(token, method_id("origin()"), max_outsize=32, is_static_call=True)
    return convert(convert(data, uint256), address)


@internal
def _token(transfer: Transfer) -> address:
    """
    The token that stands for one of the other chain, made when it comes for the first time.
    """
    token: address = self.tokenOf[transfer.origin]
    if token == empty(address):
        token = create_minimal_proxy_to(MODEL, salt=convert(transfer.origin, bytes32))
        extcall Token(token).begin(transfer.origin, transfer.symbol, transfer.decimals)
        self.tokenOf[transfer.origin] = token
        self.isMinted[token] = True
    return token


@internal
def _call(token: address, data: Bytes[100]) -> bool:
    """
    Whether a token did what it was told. Some return nothing.
    """
    success: bool = False
    answer: Bytes[32] = b""
    success, answer = raw_call(token, data, max_outsize=32, gas=PAYOUT_GAS, revert_on_failure=False)
    return success and token.is_contract and (len(answer) == 0 or convert(answer, uint256) == 1)
