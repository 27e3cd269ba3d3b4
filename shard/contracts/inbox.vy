# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Inbox, 0x...5a02: how many receipts of each source have been delivered, and which message is being delivered now.
@notice Only the executor writes it. Being state, it makes delivery exactly once.
@dev The executor reads this storage: the order of the variables is protocol.
"""

SYSTEM: constant(address) = 0xffffFFFfFFffffffffffffffFfFFFfffFFFfFFfE
CHANNELS: constant(uint256) = 64
MASK64: constant(uint256) = 2**64 - 1

# By source, cumulative since genesis.
totals: uint256[CHANNELS]               # receipts | wei << 64
# A node that joins needs them to check the next bundle.
accumulators: bytes32[CHANNELS]
# The number of this shard. Genesis sets it.
here: uint32
# Always zero on a chain. A state override of eth_call or eth_estimateGas can set it, in the format of `current`, to simulate a delivery.
simulated: uint256

# 1 << 192 | source << 160 | sender. The executor sets it before a call or a callback runs, and it is cleared when the delivery ends.
current: transient(uint256)


@external
def advance(sources: DynArray[uint32, CHANNELS], totals: DynArray[uint256, CHANNELS], accumulators: DynArray[bytes32, CHANNELS]):
    """
    @notice Once a block: the channels something was taken in from.
    """
    assert msg.sender == SYSTEM
    assert len(sources) == len(totals) and len(sources) == len(accumulators)
    for i: uint256 in range(len(sources), bound=CHANNELS):
        self.totals[sources[i]] = totals[i]
        self.accumulators[sources[i]] = accumulators[i]


@external
@view
def nextNonce(shard: uint32) -> uint64:
    """
    @notice Nonce of the receipt that comes next from a source.
    """
    return convert(self.totals[shard] & MASK64, uint64)


@external
@view
def taken(shard: uint32) -> (uint64, uint256, bytes32):
    """
    @notice Receipts and wei taken in from a source, and the accumulator over their ids.
    """
    totals: uint256 = self.totals[shard]
    return convert(totals & MASK64, uint64), totals >> 64, self.accumulators[shard]


@external
@view
def thisShard() -> uint32:
    """
    @notice The number of the shard that runs this code.
    """
    return self.here


@external
@view
def isDelivering() -> bool:
    """
    @notice Whether a call or a callback from another shard is running, at any call depth.
    """
    return self._message() != 0


@external
@view
def messageSender() -> (uint32, address):
    """
    @notice The source shard and the sender of the message that is being delivered. Reverts with NoMessage outside a delivery.
            In a callback, they are the shard that ran the call, and Outbox.
    @dev Nested calls see the same values, as with tx.origin. To authorize a caller, also require msg.sender == aliasOf(shard, sender).
    """
    message: uint256 = self._message()
    if message == 0:
        raw_revert(method_id("NoMessage()"))
    return convert((message >> 160) & (2**32 - 1), uint32), convert(message & (2**160 - 1), address)


@internal
@view
def _message() -> uint256:
    if self.current != 0:
        return self.current
    return self.simulated


@external
@pure
def aliasOf(shard: uint32, account: address) -> address:
    """
    @notice The account that calls from `account` of chain `shard` come from on this shard.
    """
    digest: bytes32 = keccak256(concat(b"shardnet.alias", convert(shard, bytes4), convert(account, bytes20)))
    return convert(convert(digest, uint256) & (2**160 - 1), address)
