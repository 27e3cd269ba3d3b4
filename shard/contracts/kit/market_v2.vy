# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Sells and resells things that exist once (ERC-721), for coins or a token (ERC-20).
@notice It holds what is offered. From the price it pays the royalty (ERC-2981), its own fee, and the seller. A royalty is the claim of an
        unknown contract: it gets a quarter of the price at most, and nothing if it answers badly. All payees withdraw their money.
"""

from ethereum.ercs import IERC721
import purse_v2 as purse

initializes: purse
exports: (purse.owed, purse.withdraw)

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
# In hundredths of a percent.
feeBp: public(immutable(uint256))
# Whether nothing is sold for more, or for other money, than the first time it was sold here.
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
    assert fee_bp <= FEE_BP_MAX, "a fee of 25 % at most"
    owner = _owner
    feeBp = fee_bp
    isCapped = is_capped


@external
@nonreentrant
def offer(collection: address, tokenId: uint256, token: address, price: uint256, payee: address):
    """
    @notice Offers a thing of the caller, who has approved this contract for it. The payee gets what is left of the price.
    """
    assert payee != empty(address), "no payee"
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
    @notice Ends an offer of the caller.
    """
    assert self.offers[collection][tokenId].seller == msg.sender, "not the seller"
    self.offers[collection][tokenId] = empty(Offer)
    extcall IERC721(collection).transferFrom(self, to, tokenId)
    log Returned(collection=collection, tokenId=tokenId, to=to)


@external
@payable
@nonreentrant
def buy(collection: address, tokenId: uint256, token: address, price: uint256, to: address):
    """
    @notice Buys at exactly the price and in the money that the caller names, so an offer that was changed meanwhile is not taken.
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
    extcall IERC721(collection).transferFrom(self, to, tokenId)
    log Sold(collection=collection, tokenId=tokenId, buyer=msg.sender, to=to)


@internal
@view
def _royalty(collection: address, tokenId: uint256, price: uint256) -> (address, uint256):
    # With less gas the question could fail, and the buyer would choose whether the royalty is paid.
    assert msg.gas > 2 * ROYALTY_GAS, "too little gas"
    success: bool = False
    answer: Bytes[64] = b""
    success, answer = raw_call(
        collection, abi_encode(tokenId, price, method_id=method_id("royaltyInfo(uint256,uint256)")),
        max_outsize=64, gas=ROYALTY_GAS, is_static_call=True, revert_on_failure=False,
    )
    if not success or len(answer) != 64:
        return empty(address), 0
    artist: uint256 = convert(slice(answer, 0, 32), uint256)
    if artist == 0 or artist >= 2 ** 160:
        return empty(address), 0
    return convert(artist, address), min(convert(slice(answer, 32, 32), uint256), price // ROYALTY_SHARE_MAX)
