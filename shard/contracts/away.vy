# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Where contracts live that have moved, and what follows them, for Mover.
"""

interface Token:
    def balanceOf(account: address) -> uint256: view
    def quoteTo(shard: uint32) -> uint256: view

OUTBOX: constant(address) = 0x0000000000000000000000000000000000005A01

struct Place:
    # The move that a contract takes part in; zero if there is none.
    move: bytes32
    # One more than the number of the shard where it lives, if that is another one.
    home: uint256
    # First block in which it can be requested to move again.
    rests: uint256

places: public(HashMap[address, Place])


@external
@payable
def follow(contract_: address, asset: address):
    """
    @notice Sends what a contract that has moved still has on this shard to the shard where it lives: coins for the zero address, otherwise
            all of a token. Costs the token's `quoteTo`; what is attached beyond comes back.
    """
    if asset == empty(address):
        home: uint32 = self._home(contract_)
        data: Bytes[68] = abi_encode(home, contract_, method_id=method_id("transfer(uint32,address)"))
        self._act_as(contract_, OUTBOX, contract_.balance, data, 0)
        self._give_back(msg.value)
    else:
        self._send(contract_, asset, staticcall Token(asset).balanceOf(contract_))


@external
@payable
def followOne(contract_: address, asset: address, tokenId: uint256):
    """
    @notice As `follow`, for an NFT that the contract owns.
    """
    self._send(contract_, asset, tokenId)


@internal
@view
def _home(contract_: address) -> uint32:
    home: uint256 = self.places[contract_].home
    if home == 0:
        raw_revert(concat(method_id("NotAway(address)"), convert(contract_, bytes32)))
    return convert(home - 1, uint32)


@internal
@payable
def _send(contract_: address, asset: address, what: uint256):
    home: uint32 = self._home(contract_)
    price: uint256 = staticcall Token(asset).quoteTo(home)
    if msg.value < price:
        raw_revert(concat(method_id("FeeShort(uint256)"), convert(price, bytes32)))
    data: Bytes[100] = abi_encode(home, contract_, what, method_id=method_id("sendTo(uint32,address,uint256)"))
    held: uint256 = staticcall Token(asset).balanceOf(contract_)
    self._act_as(contract_, asset, price, data, price)
    # `sendTo` also takes an NFT of somebody who has approved the contract.
    if staticcall Token(asset).balanceOf(contract_) >= held:
        raw_revert(concat(method_id("NotHeld(address)"), convert(asset, bytes32)))
    self._give_back(msg.value - price)


@internal
def _act_as(contract_: address, to: address, amount: uint256, data: Bytes[100], attached: uint256):
    """What stands in the contract's place calls in its name, for Mover alone."""
    raw_call(contract_, concat(convert(to, bytes32), convert(amount, bytes32), data), value=attached)


@internal
def _give_back(amount: uint256):
    if amount != 0:
        raw_call(msg.sender, b"", value=amount)
