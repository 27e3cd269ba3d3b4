"""Every sale pays its royalty, fee and seller in full, and every NFT ends with somebody who can use it. Nothing is lost to rounding."""

from tests.shard.contracts.kit.walks.driver import PurseWalk, step
from tests.shard.contracts.kit.world import FIRST_CHAIN

NFTS = 4


class MarketWalk(PurseWalk):
    """The payee, or a user, is the market's owner, the receiver of the royalties and the payee of an offer."""

    def deploy(self):
        minter = self.users[0]
        self.owner, self.artist = self.earner(), self.earner()
        self.fee_bp = self.random.choice([0, 250, 2_500])
        self.royalty_bp = self.random.choice([0, 500, 10_000])
        self.art = self.network.deploy("nft", "Art", "ART", minter.address, 0, FIRST_CHAIN, self.artist.address, self.royalty_bp)
        market = self.network.deploy(self.version, self.owner.address, self.fee_bp, self.random.random() < 0.2)
        self.holders = {number: self.random.choice(self.users) for number in range(1, NFTS + 1)}
        self.offers = {}
        """By id: the payee and the price. The seller remains in `holders`."""
        for holder in self.holders.values():
            minter.must(self.art, "mint", holder.address, "")
        for user in self.users:
            user.must(self.art, "setApprovalForAll", market, True)
        return market

    def earner(self):
        return self.random.choice([self.payee, self.random.choice(self.users)])

    def receiver(self, user):
        """Return the user's address or, as a mistake, that of a library contract, which could never pass an NFT on."""
        return self.random.choice(list(self.network.twins)) if self.random.random() < 0.2 else user.address

    @step(4)
    def offer(self, user):
        number = self.random.randint(1, NFTS)
        payee, price = self.earner(), self.amount(self.asset)
        if not self.holders[number].call(self.contract, "offer", self.art, number, self.asset.at, price, payee.address):
            return False
        self.offers[number] = payee, price
        return True

    @step(3)
    def buy(self, user):
        if not self.offers:
            return False
        number = self.random.choice(list(self.offers))
        payee, price = self.offers[number]
        if not user.call(self.contract, "buy", self.art, number, self.asset.at, price, self.receiver(user), value=self.asset.value(price)):
            return False
        royalty, fee = min(price * self.royalty_bp // 10_000, price // 4), price * self.fee_bp // 10_000
        for party, amount in ((self.artist, royalty), (self.owner, fee), (payee, price - royalty - fee)):
            self.ledger.move(user, party, self.asset, amount)
        self.holders[number] = user
        del self.offers[number]
        return True

    @step(2)
    def take_back(self, user):
        """Try to cancel any offer, also somebody else's."""
        number = self.random.choice(list(self.offers) or [1])
        if not user.call(self.contract, "takeBack", self.art, number, self.receiver(user)):
            return False
        del self.offers[number]
        return True

    @step()
    def donate_anything(self, user):
        return self.strand(self.assets)

    def check(self):
        for number, holder in self.holders.items():
            owner = bytes.fromhex(self.art.ask("ownerOf", number)[2:])
            expected = self.contract.at if number in self.offers else holder.address
            assert owner == expected, f"NFT {number} of {holder.name} is stuck with {self.network.show(owner)}"

    def leave(self):
        for number in self.offers:
            self.holders[number].must(self.contract, "takeBack", self.art, number, self.holders[number].address)
        self.offers.clear()
        self.check()
        self.withdraw_all()
