from shardnet.testing import Step

COIN = 10**18
FEE = COIN // 100


def test_every_loan_has_collateral(shardnet):
    alice = shardnet.accounts[0]  # The default sender.
    vault = shardnet.deploy("Vault", args=[alice], shard=1)
    lender = shardnet.deploy("Lender", args=[alice, vault.address], shard=0, value=100 * COIN)
    vault.write.setLender(lender.address)
    vault.write.deposit(value=10 * COIN)

    borrows = Step("borrows 5", lambda: lender.write.borrow(5 * COIN, value=FEE), shard=0)
    withdraws = Step("withdraws 10", lambda: vault.write.withdraw(10 * COIN), shard=1)

    def loan_is_covered():
        assert vault.read.locked(alice) >= 2 * lender.read.debt(alice)

    shardnet.explore({"alice": [borrows, withdraws]}, loan_is_covered)
