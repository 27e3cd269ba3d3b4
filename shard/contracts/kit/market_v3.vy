# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Sells and resells NFTs (ERC-721) for coins or an ERC-20 token.
@notice The market holds each NFT while it is on offer. The price is divided into the royalty (ERC-2981), the market's fee and the seller's
        proceeds, which the payees withdraw. Collections are not trusted: a royalty is capped at a quarter of the price, and an invalid
        response earns none. A contract gets an NFT only if its `onERC721Received` accepts it.
"""

from ethereum.ercs import IERC721
import library_purse as purse

initializes: purse
exports: (purse.owed, purse.withdraw)

interface Collection:
    def safeTransferFrom(sender: address, receiver: address, tokenId: uint256): nonpayable

event Offered:
    collection: indexed(address)
    tokenId: indexed(uint256)
    seller: indexed(address)
    payee: address
    token: address
    price: uint256

event Sold:
    collection: indexed(address)
    tokenId: indexed(uint256)
    buyer: indexed(address)
    to: address

event Returned:
    collection: indexed(address)
    tokenId: indexed(uint256)
    to: address

struct Offer:
    seller: address
    payee: address
    token: address
    price: uint256

ROYALTY_SHARE_MAX: constant(uint256) = 4
ROYALTY_GAS: constant(uint256) = 60_000
FEE_BP_MAX: constant(uint256) = 2_500
# No product of a price overflows.
PRICE_MAX: constant(uint256) = 2 ** 128

owner: public(immutable(address))
# In basis points.
feeBp: public(immutable(uint256))
# Whether resales must use the currency of an NFT's first sale here, and cost no more.
isCapped: public(immutable(bool))
# By collection and id.
offers: public(HashMap[address, HashMap[uint256, Offer]])
firstPrice: public(HashMap[address, HashMap[uint256, uint256]])
firstToken: public(HashMap[address, HashMap[uint256, address]])


@deploy
def __init__(_owner: address, fee_bp: uint256, is_capped: bool):
    """
    @notice The owner earns the fee.
    """
    assert _owner != empty(address), "no owner"
    purse._check_receiver(_owner)
    assert fee_bp <= FEE_BP_MAX, "a fee of 25 % at most"
    owner = _owner
    feeBp = fee_bp
    isCapped = is_capped


@external
@nonreentrant
def offer(collection: address, tokenId: uint256, token: address, price: uint256, payee: address):
    """
    @notice Offers an NFT of the caller, who must have approved the market for it. `payee` gets the price less royalty and fee.
    """
    assert payee != empty(address), "no payee"
    purse._check_receiver(payee)
    assert 0 < price and price <= PRICE_MAX, "a price of 1 to 2**128"
    first: uint256 = self.firstPrice[collection][tokenId]
    if isCapped and first > 0:
        assert token == self.firstToken[collection][tokenId], "first sold for other money"
        assert price <= first, "more than the first price"
    assert self.offers[collection][tokenId].seller == empty(address), "offered already"
    self.offers[collection][tokenId] = Offer(seller=msg.sender, payee=payee, token=token, price=price)
    extcall IERC721(collection).transferFrom(msg.sender, self, tokenId)
    assert staticcall IERC721(collection).ownerOf(tokenId) == self, "not handed over"
    log Offered(collection=collection, tokenId=tokenId, seller=msg.sender, payee=payee, token=token, price=price)


@external
@nonreentrant
def takeBack(collection: address, tokenId: uint256, to: address):
    """
    @notice Cancels an offer of the caller, and sends the NFT to `to`.
    """
    assert self.offers[collection][tokenId].seller == msg.sender, "not the seller"
    self.offers[collection][tokenId] = empty(Offer)
    log Returned(collection=collection, tokenId=tokenId, to=to)
    self._deliver(collection, tokenId, to)


@external
@payable
@nonreentrant
def buy(collection: address, tokenId: uint256, token: address, price: uint256, to: address):
    """
    @notice Buys an NFT for `to`, an address on this shard. Reverts if the offer's price or currency is not the one given.
    """
    sold: Offer = self.offers[collection][tokenId]
    assert sold.seller != empty(address), "not for sale"
    assert sold.token == token and sold.price == price, "the offer has changed"
    self.offers[collection][tokenId] = empty(Offer)
    if self.firstPrice[collection][tokenId] == 0:
        self.firstPrice[collection][tokenId] = price
        self.firstToken[collection][tokenId] = token
    purse._take(token, price)
    artist: address = empty(address)
    royalty: uint256 = 0
    artist, royalty = self._royalty(collection, tokenId, price)
    fee: uint256 = price * feeBp // 10_000
    purse._credit(convert(b"royalty", bytes32), msg.sender, artist, token, royalty)
    purse._credit(convert(b"market fee", bytes32), msg.sender, owner, token, fee)
    purse._credit(convert(b"sale", bytes32), msg.sender, sold.payee, token, price - royalty - fee)
    log Sold(collection=collection, tokenId=tokenId, buyer=msg.sender, to=to)
    self._deliver(collection, tokenId, to)


@internal
def _deliver(collection: address, tokenId: uint256, to: address):
    """
    Sends an NFT to `to`. Call this last, because it runs the receiver's code.
    """
    purse._check_holder(to)
    if to.is_contract:
        extcall Collection(collection).safeTransferFrom(self, to, tokenId)
    else:
        # `offer` needs only `transferFrom`, so an NFT without `safeTransferFrom` must be able to leave too.
        extcall IERC721(collection).transferFrom(self, to, tokenId)


@internal
@view
def _royalty(collection: address, tokenId: uint256, price: uint256) -> (address, uint256):
    # With less gas, the call could fail, and the buyer would choose whether the royalty is paid.
    assert msg.gas > 2 * ROYALTY_GAS, "too little gas"
    success: bool = False
    response: Bytes[64] = b""
    success, response = raw_call(
        collection, abi_encode(tokenId, price, method_id=method_id("royaltyInfo(uint256,uint256)")),
        max_outsize=64, gas=ROYALTY_GAS, is_static_call=True, revert_on_failure=False,
    )
    if not success or len(response) != 64:
        return empty(address), 0
    artist: uint256 = convert(slice(response, 0, 32), uint256)
    if artist == 0 or artist >= 2 ** 160 or artist == convert(self, uint256):
        return empty(address), 0
    return convert(artist, address), min(convert(slice(response, 32, 32), uint256), price // ROYALTY_SHARE_MAX)
