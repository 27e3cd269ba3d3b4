"""Traders who buy tokens for USD. Each shard has the pool of one token."""

from eth_abi import encode

TOKEN, FEE, CALL_GAS = 10**18, 10**16, 150_000


def setup(net, users):
    usd = net.deploy_everywhere("TestToken", args=["USD"])
    tokens = [net.deploy_everywhere("TestToken", args=[f"T{shard}"]) for shard in range(len(net.shards))]
    pools = [net.deploy("Pool", args=[usd.address, token.address], shard=shard) for shard, token in enumerate(tokens)]
    for shard, pool in enumerate(pools):
        for asset in (usd, tokens[shard]):
            asset.on[shard].write.mint(net.accounts[0], 10**9 * TOKEN)
            asset.on[shard].write.approve(pool, 10**9 * TOKEN)
        pool.write.add(10**9 * TOKEN, 10**9 * TOKEN, 0)
    for user in users:
        usd.on[user.shard].write.mint(user.address, 10**9 * TOKEN)
        usd.on[user.shard].write.approve(pools[user.shard], 2**256 - 1, sender=user.address)
    return usd, pools


def action_swap(app, user, shard, random):
    usd, pools = app
    amount = random.randint(1, 100) * TOKEN
    if shard == user.shard:
        pools[shard].write.swap(usd, amount, 1)
    else:
        order = encode(["uint256", "address"], [1, user.address])  # The minimum, and who gets the change of the payout's fee.
        usd.on[user.shard].write.sendAndCallWithCoins(shard, pools[shard], amount, FEE, order, CALL_GAS, 0, user.address, value=2 * FEE)
