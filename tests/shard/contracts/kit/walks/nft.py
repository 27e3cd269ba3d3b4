"""Every NFT ends with its last receiver, on exactly one shard, and the collection keeps none of the fees for moving it."""

from tests.shard.contracts.kit.walks.driver import Walk, step
from tests.shard.contracts.kit.walks.network import Account
from tests.shard.contracts.kit.walks.payees import AccountPayee
from tests.shard.contracts.kit.world import FIRST_CHAIN
from tests.shard.engine.support import GWEI

CONGESTED = 17 * GWEI
"""A base fee at which the destination skips a message, so that the NFT returns."""


class NftWalk(Walk):
    """The collection pays nobody. The market's walk covers royalties, and library contracts as their receivers."""

    shards = 2
    asset_kinds = ("coins",)
    payee_kinds = (AccountPayee,)

    def deploy(self):
        self.minter = Account(self.network, "minter")
        self.places = {}
        """By id: the shard and owner of each NFT that is not in flight."""
        self.travelling = []
        """The id, origin and destination of each NFT whose message has not been delivered."""
        contract = self.network.deploy(self.version, "Art", "ART", self.minter.address, 0, FIRST_CHAIN, self.payee.address, 500)
        self.twins = self.network.twins[contract.at]
        return contract

    @classmethod
    def goals(cls):
        return super().goals() - {"paying an account"} | {"a skipped message"}

    def pick(self):
        """Return the id, shard and owner of a random NFT. Mint one if there is none."""
        if not self.places:
            self.mint(self.random.choice(self.users))
        number = self.random.choice(list(self.places))
        return number, *self.places[number]

    @step()
    def mint(self, user):
        assert not self.minter.call(self.twins[1], "mint", user.address, ""), "an id was minted outside the home shard"
        self.minter.must(self.contract, "mint", user.address, "ipfs://art")
        self.places[self.contract.ask("created")] = 0, user
        return True

    @step(2)
    def transfer(self, receiver):
        number, shard, owner = self.pick()
        owner.must(self.twins[shard], self.random.choice(["transferFrom", "safeTransferFrom"]), owner.address, receiver.address, number)
        self.places[number] = shard, receiver
        return True

    @step()
    def sell_by_approval(self, user):
        number, shard, owner = self.pick()
        owner.must(self.twins[shard], "approve", user.address, number)
        user.must(self.twins[shard], "transferFrom", owner.address, user.address, number)
        self.places[number] = shard, user
        return True

    @step(2)
    def lend(self, tenant):
        """Lend an NFT. Neither the tenant nor an earlier approval may take it."""
        number, shard, owner = self.pick()
        owner.must(self.twins[shard], "setUser", number, tenant.address, 2**40)
        if tenant is not owner:
            assert not tenant.call(self.twins[shard], "transferFrom", owner.address, tenant.address, number), "a tenant took an NFT"
        return True

    @step(3)
    def send(self, receiver):
        number, shard, owner = self.pick()
        # An alias's excess would go to the refund address of its message, which the ledger does not follow.
        excess = self.amount(self.coins) if isinstance(owner, Account) else 0
        fee = self.twins[shard].ask("quoteTo", 1 - shard) + excess
        owner.must(self.twins[shard], "sendTo", 1 - shard, receiver.address, number, value=fee)
        self.travelling.append((number, self.places.pop(number), (1 - shard, receiver)))
        return True

    @step(3)
    def deliver(self, user):
        """Deliver every message. The destination of each NFT may be congested."""
        messages = list(self.network.in_flight)
        for message, (number, origin, destination) in zip(messages, self.travelling, strict=True):
            is_skipped = self.random.random() < 0.3
            shard = self.network.worlds[message.destination].shard
            shard.base_fee = CONGESTED if is_skipped else GWEI
            self.network.deliver()
            shard.base_fee = GWEI
            self.places[number] = origin if is_skipped else destination
            self.covered["a skipped message"] += is_skipped
        self.travelling.clear()
        self.network.deliver_all()
        return bool(messages)

    @step()
    def donate_anything(self, user):
        return self.strand(self.assets)

    def check(self):
        assert sum(twin.ask("totalSupply") for twin in self.twins) == len(self.places), "an NFT was lost or duplicated"

    def leave(self):
        self.deliver(self.users[0])
        self.check()
        for number, (shard, owner) in self.places.items():
            assert self.twins[shard].ask("ownerOf", number) == f"0x{owner.address.hex()}", f"{owner.name} does not own NFT {number}"
            assert self.twins[shard].ask("tokenURI", number) == "ipfs://art"

    def tolerance(self, asset):
        """The ledger does not follow the fees of messages, which cost less than 0.01 coins each."""
        sent = sum(twin.ask("sent", 1 - shard) for shard, twin in enumerate(self.twins))
        return sent * 10**16 if asset.is_coins else 0
