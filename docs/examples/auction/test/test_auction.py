from shardnet.testing import Step

FEE = 10**16


def settle_all(token):
    for event in token.events("SentTo"):
        *_, amount = token.read.unsettled(event.args["id"])
        if amount:
            token.write.settle(event.args["id"])


def test_only_the_leader_pays_whatever_fails(shardnet):
    seller, alice, bob = shardnet.accounts[:3]
    gold = shardnet.deploy_everywhere("Gold", args=[seller])
    auction = shardnet.deploy("Auction", args=[gold.address, seller, 86400], shard=1)
    for bidder in (alice, bob):
        gold.on[0].write.transfer(bidder, 1000)

    def bids(bidder, amount):
        send = gold.on[0].write.sendAndCall
        return Step(f"bids {amount}", lambda: send(1, auction.address, amount, b"", 150_000, 0, bidder, value=FEE, sender=bidder), shard=0)

    def refund_alice():
        if auction.read.owed(0, alice):
            auction.write.refund(0, alice, value=FEE)

    def only_the_leader_has_paid():
        _, leader = auction.read.leader()
        price = auction.read.price()
        assert gold.on[1].read.balanceOf(auction.address) == price
        for bidder in (alice, bob):
            assert gold.on[0].read.balanceOf(bidder) == 1000 - (price if bidder == leader else 0)

    refunds = Step("refunds alice", refund_alice, shard=1)
    settles = Step("settles", lambda: [settle_all(twin) for twin in gold.on])
    users = {"alice": [bids(alice, 100)], "bob": [bids(bob, 200), refunds]}
    shardnet.explore(users, only_the_leader_has_paid, failures_max=2, recover=[settles, refunds])
