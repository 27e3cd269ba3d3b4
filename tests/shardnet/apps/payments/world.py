"""Payment parties on real sockets, with a fake contract that the test controls."""

import threading
from contextlib import contextmanager
from types import SimpleNamespace

import coincurve

from shardnet.apps.http import Server
from shardnet.apps.payments.home import State
from shardnet.apps.payments.party import Party
from shardnet.apps.payments.store import Store
from shardnet.apps.payments.terms import address_of
from shardnet.client.blocks import Block

NOW = 1_800_000_000
OPEN = State((100, 0), (0, 0), 0, 0, False)
KEYS = [coincurve.PrivateKey(bytes([i]) * 32) for i in (1, 2, 3)]
ADDRESSES = [address_of(key.public_key) for key in KEYS]


class FakeHome:
    """A fake of the contract's state as read through a node."""

    shard, chain_id, address = 0, 735_700, b"c" * 20

    def __init__(self):
        self.states = {}
        self.clock = SimpleNamespace(now=lambda: NOW, recent=lambda: NOW)

    def state(self, id, tag="latest"):
        return self.states.get(id, OPEN)

    def read(self, ids, tag="latest"):
        return [self.state(id, tag) for id in ids]

    def revealed(self, hashes):
        return set()

    def final_block(self):
        return Block(1, "0x1", 1)

    def mark(self, before, block):
        return b"mark"

    def has_mark(self, mark):
        return True


class Members:
    """Alice, a hub and Bob, each listening."""

    def __init__(self, folder, home, **options):
        self.home = home
        self.parties = [
            Party(key, 0, Store(folder / f"{i}.sqlite"), lambda shard: home, **options.get(str(i), {})) for i, key in enumerate(KEYS)
        ]
        self.servers = [Server("127.0.0.1", 0, party.handlers) for party in self.parties]

    def open(self, payer, payee, period=600):
        channel = self.parties[payer].open(self.servers[payee].url, 0, period)
        for each in (payer, payee):
            self.parties[each].refresh(channel.terms.id)
        return channel.terms.id

    def balances(self, party, id):
        return self.parties[party].store.channel(id).balances()


@contextmanager
def members(folder, home=None, **options):
    found = Members(folder, home or FakeHome(), **options)
    threads = [threading.Thread(target=server.serve_forever, args=(0.01,)) for server in found.servers]
    try:
        for thread in threads:
            thread.start()
        yield found
    finally:
        for server in found.servers:
            server.shutdown()
            server.server_close()
        for thread in threads:
            thread.join()
        for party in found.parties:
            party.close()
