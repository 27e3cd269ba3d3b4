# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Pays for storage by the proof: one random leaf of the data in each period.
@notice Client and provider leave price and collateral here. A period without a proof earns nothing; the third one ends the deal, and the
        collateral is the client's. The leaf follows from the beacon chain's randomness in a block that is fixed in advance.
"""

import library_purse as purse

initializes: purse
exports: (purse.owed, purse.withdraw)

event Offered:
    number: indexed(uint256)
    client: indexed(address)
    provider: indexed(address)

event Proven:
    number: indexed(uint256)
    period: indexed(uint256)
    leaf: uint256

event Ended:
    number: indexed(uint256)
    isLost: bool

struct Deal:
    client: address
    provider: address
    # Of the tree over `leaves` hashes; a leaf that has no neighbour is hashed with the empty word.
    root: bytes32
    leaves: uint256
    # Of one period, and what the provider loses with the data.
    price: uint256
    collateral: uint256
    periodBlocks: uint256
    periods: uint256
    # Block in which the provider accepted; 0: not yet.
    began: uint256
    # The first period that can still be proven.
    next: uint256
    proven: uint256
    isOver: bool

COINS: constant(address) = empty(address)
MISSED_MAX: constant(uint256) = 3
DEPTH_MAX: constant(uint256) = 32
LEAF_BYTES_MAX: constant(uint256) = 4_096
# Blocks whose hash can be asked for (EIP-2935), and the contract that has them.
HISTORY: constant(uint256) = 8_191
HASHES: constant(address) = 0x0000F90827F1C53a10cb7A02335B175320002935
# Place of the randomness in a header, in items.
RANDOMNESS: constant(uint256) = 13

dealCount: public(uint256)
deals: public(HashMap[uint256, Deal])


@external
@payable
def offer(
    provider: address, root: bytes32, leaves: uint256, price: uint256, collateral: uint256, periodBlocks: uint256, periods: uint256
) -> uint256:
    """
    @notice Offers a deal to a provider. Attach the price of all periods. Returns the deal's number.
    """
    assert provider != empty(address), "no provider"
    purse._check_receiver(provider)
    assert 0 < leaves and leaves <= 2 ** DEPTH_MAX, "1 to 2**32 leaves"
    assert 0 < price and price <= 2 ** 128 and collateral <= 2 ** 128, "a price of 1 to 2**128"
    assert 2 <= periodBlocks and periodBlocks <= HISTORY // 2, "a period of 2 to 4,095 blocks"
    assert 0 < periods and periods <= 2 ** 32, "1 to 2**32 periods"
    assert msg.value == price * periods, "attach the price of all periods"
    self.dealCount += 1
    self.deals[self.dealCount] = Deal(
        client=msg.sender, provider=provider, root=root, leaves=leaves, price=price, collateral=collateral, periodBlocks=periodBlocks,
        periods=periods, began=0, next=0, proven=0, isOver=False
    )
    purse._note(convert(b"deposit", bytes32), msg.sender, self, COINS, msg.value)
    log Offered(number=self.dealCount, client=msg.sender, provider=provider)
    return self.dealCount


@external
@payable
def accept(number: uint256):
    """
    @notice For the provider, with the collateral. The first period begins with the next block.
    """
    deal: Deal = self.deals[number]
    assert deal.provider == msg.sender, "not the provider"
    assert deal.began == 0 and not deal.isOver, "accepted already, or taken back"
    assert msg.value == deal.collateral, "attach the collateral"
    self.deals[number].began = block.number
    purse._note(convert(b"collateral", bytes32), msg.sender, self, COINS, msg.value)


@external
def takeBack(number: uint256):
    """
    @notice For the client, while the provider has not accepted.
    """
    deal: Deal = self.deals[number]
    assert deal.client == msg.sender, "not the client"
    assert deal.began == 0 and not deal.isOver, "accepted already, or taken back"
    self.deals[number].isOver = True
    purse._return(convert(b"deposit", bytes32), deal.client, COINS, deal.price * deal.periods)


@external
def prove(number: uint256, header: Bytes[1024], leaf: Bytes[LEAF_BYTES_MAX], path: DynArray[bytes32, DEPTH_MAX]):
    """
    @notice Proves the current period: with the header of its first block (RLP), the leaf that this block asks for, and the hashes beside
            the way to the root. The provider can withdraw the price.
    """
    deal: Deal = self.deals[number]
    assert deal.began > 0 and not deal.isOver, "the deal does not run"
    period: uint256 = (block.number - 1 - deal.began) // deal.periodBlocks
    assert period < deal.periods, "all periods are over"
    assert deal.next <= period, "proven already"
    assert period - deal.proven < MISSED_MAX, "too many proofs were missed"
    place: uint256 = self._leaf(header, deal.began + 1 + period * deal.periodBlocks, deal.leaves)
    assert self._root(keccak256(leaf), place, deal.leaves, path) == deal.root, "not the leaf that is asked for"
    self.deals[number].next = period + 1
    self.deals[number].proven = deal.proven + 1
    # Until now the money was the client's, who has only deposited it.
    purse._note(convert(b"deposit", bytes32), self, deal.client, COINS, deal.price)
    purse._credit(convert(b"storage", bytes32), deal.client, deal.provider, COINS, deal.price)
    log Proven(number=number, period=period, leaf=place)


@external
def settle(number: uint256):
    """
    @notice For anybody, when all periods are over or three proofs were missed. Both can withdraw what is theirs.
    """
    deal: Deal = self.deals[number]
    assert deal.began > 0 and not deal.isOver, "the deal does not run"
    over: uint256 = min(deal.periods, (block.number - 1 - deal.began) // deal.periodBlocks)
    isLost: bool = over - min(over, deal.proven) >= MISSED_MAX
    assert isLost or over == deal.periods, "the deal runs"
    self.deals[number].isOver = True
    purse._return(convert(b"deposit", bytes32), deal.client, COINS, deal.price * (deal.periods - deal.proven))
    if isLost:
        purse._note(convert(b"collateral", bytes32), self, deal.provider, COINS, deal.collateral)
        purse._credit(convert(b"compensation", bytes32), deal.provider, deal.client, COINS, deal.collateral)
    else:
        purse._return(convert(b"collateral", bytes32), deal.provider, COINS, deal.collateral)
    log Ended(number=number, isLost=isLost)


@internal
@view
def _leaf(header: Bytes[1024], number: uint256, leaves: uint256) -> uint256:
    """
    The leaf that a block asks for.
    """
    known: Bytes[32] = raw_call(HASHES, abi_encode(number), max_outsize=32, is_static_call=True)
    assert convert(known, bytes32) == keccak256(header), "not the header of the period's first block"
    # The list's own head has three bytes, as headers are longer than 255 and shorter than 65,536 bytes.
    at: uint256 = 3
    for _: uint256 in range(RANDOMNESS):
        first: uint256 = convert(slice(header, at, 1), uint256)
        if first < 128:
            at += 1
        elif first < 184:
            at += first - 127
        else:
            size: uint256 = first - 183
            length: uint256 = 0
            for i: uint256 in range(size, bound=2):
                length = length * 256 + convert(slice(header, at + 1 + i, 1), uint256)
            at += 1 + size + length
    # Several blocks may have the same randomness, as the beacon chain is slower than a shard.
    return convert(keccak256(concat(slice(header, at + 1, 32), convert(number, bytes32))), uint256) % leaves


@internal
@pure
def _root(leaf: bytes32, place: uint256, leaves: uint256, path: DynArray[bytes32, DEPTH_MAX]) -> bytes32:
    found: bytes32 = leaf
    at: uint256 = place
    width: uint256 = leaves
    for beside: bytes32 in path:
        # With a longer path, the content of a leaf could stand for hashes of the tree.
        assert width > 1, "the path has another length"
        found = keccak256(concat(found, beside)) if at % 2 == 0 else keccak256(concat(beside, found))
        at //= 2
        width = (width + 1) // 2
    assert width == 1, "the path has another length"
    return found
