"""Parties in the test's process that use a real chain."""

import threading

import coincurve

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.hashing import keccak256
from shardnet.apps.http import Server
from shardnet.apps.payments.home import Home
from shardnet.apps.payments.party import Party
from shardnet.apps.payments.store import Store
from shardnet.apps.payments.terms import Voucher
from shardnet.apps.payments.wire import Ack, Pay
from shardnet.client.rpc import ShardClient
from shardnet.client.tracker import run_steps

BANK = TEST_ACCOUNTS[9].key
"""Pays for all deposits and for the users' gas, so that their own balances show only payouts."""
PERIOD_SECONDS = 600


class Users:
    def __init__(self, client, folder):
        self.home, self.chain, self.folder = Home(client, 0), ShardClient(client, 0), folder
        self._parties, self._servers = [], []

    def party(self, key=None, folder=None, **options):
        secret = coincurve.PrivateKey(keccak256(b"payment party %d" % len(self._parties)) if key is None else bytes.fromhex(key[2:]))
        party = Party(secret, 0, None, lambda _: self.home, **options)
        party.store = Store((folder or self.folder) / f"{party.address.hex()}.sqlite")
        self._parties.append(party)
        return party

    def serve(self, handlers):
        server = Server("127.0.0.1", 0, handlers)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self._servers.append(server)
        return server.url

    def open(self, payer, url, coins=10, period=PERIOD_SECONDS):
        run_steps(self.home.deploy(BANK))
        terms = payer.open(url, 0, period).terms
        run_steps(self.home.deposit(BANK, terms, 0, coins * COIN, 0))
        payer.refresh(terms.id)
        return terms

    def force(self, payer, terms, coins):
        """Send a voucher without the checks of an honest payer."""
        channel = payer.store.channel(terms.id)
        old = channel.newest(0)
        voucher = payer._sign(channel, Voucher(0, old.version + 1, old.total + coins * COIN, old.locks))
        return payer._other(channel).request("pay", Pay(terms.id, [voucher]), Ack)

    def close_silently(self, payer, terms):
        run_steps(self.home.close(BANK, terms, 0, payer.key))

    def pass_period(self):
        self.chain.call("evm_setAutomine", True)
        self.chain.call("evm_increaseTime", PERIOD_SECONDS)
        self.chain.call("anvil_mine", hex(21))

    def balance(self, address):
        return int(self.chain.call("eth_getBalance", "0x" + address.hex(), "latest"), 16)

    def close(self):
        for server in self._servers:
            server.shutdown()
            server.server_close()
        for party in self._parties:
            party.close()
