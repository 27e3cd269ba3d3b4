"""Payment parties on real sockets, with the contract on the in-process EVM so that tests can check payouts."""

import threading
from contextlib import contextmanager
from types import SimpleNamespace

from shard.contracts.artefacts import artefact
from shardnet.apps.payments.home import Home
from shardnet.apps.payments.store import Store
from shardnet.apps.payments.watchtower import Watchtower
from shardnet.client.outbox import SourceTransaction
from shardnet.client.sender import NotCompleted
from shardnet.client.tracker import Step, run_steps
from tests.shard.contracts.kit.world import FIRST_CHAIN, World
from tests.shardnet.apps.payments.world import ADDRESSES, members
from tests.shardnet.beacon_results import parameters_result
from tests.shardnet.cli.fake_rpc import FakeClient
from tests.shardnet.network_results import network_result

COIN = 10**18


class ChainHome(Home):
    """The contract on a shard of the test. Account 2 of the shard pays all gas."""

    def __init__(self):
        self.world, self.logs, self.is_still, self.sent = World(), [], False, 0
        self._lock = threading.Lock()
        network = network_result([FIRST_CHAIN])
        client = FakeClient(
            {
                "shard_getNetwork": lambda: network,
                "eth_call": self._called,
                "eth_getLogs": self._found,
                "eth_getBlockByNumber": self._head,
                "eth_blockNumber": lambda: hex(self.world.shard.height),
                "eth_getBalance": lambda *_: hex(COIN),
                "eth_chainId": lambda: hex(FIRST_CHAIN),
                "beacon_getParameters": lambda: parameters_result(genesisRoot="0x01"),
            }
        )
        super().__init__(client, 0)
        self.clock = SimpleNamespace(now=lambda: self.now, recent=lambda: self.now)
        self.address = self.world.deploy("kit/payments", FIRST_CHAIN, i=2).at

    @property
    def now(self):
        return self.world.time

    def pass_seconds(self, seconds):
        self.world.shard.height += seconds  # One block per second.

    def _head(self, tag, _):
        height = int(tag, 16) if tag.startswith("0x") else self.world.shard.height
        return {"number": hex(height), "hash": hex(height), "timestamp": hex(self.now - 1), "baseFeePerGas": hex(10**9)}

    def _called(self, call, _):
        with self._lock:
            return "0x" + self.world.call(bytes.fromhex(call["to"][2:]), bytes.fromhex(call["data"][2:])).output.hex()

    def prepare(self, *_):
        pass

    def _call(self, key, subject, method, *arguments):
        yield from self._send(key, self._to, SourceTransaction(self.address, 0, artefact("kit/payments").call(method, arguments)))

    def _found(self, wanted):
        first, last = int(wanted["fromBlock"], 16), wanted["toBlock"]
        last = self.world.shard.height if last == "latest" else int(last, 16)
        return [log for at, log in self.logs if first <= at <= last and log["topics"][: len(wanted["topics"])] == wanted["topics"]]

    def _send(self, key, to, through):
        if self.is_still:
            raise NotCompleted("the transaction is in no block of shard 0 after 120 s: the shard stands still")
        with self._lock:
            outcome = self.world._run(2, through.to, through.value, through.data)
            self.sent += 1
        if outcome.status != 1:
            raise NotCompleted("it failed there")
        for log in outcome.logs:
            told = {"topics": ["0x" + topic.hex() for topic in log.topics], "data": "0x" + log.data.hex()}
            self.logs.append((self.world.shard.height, told))
        yield Step("sent", "sent", {"hash": "0x"})
        yield Step("included", "included")


class Play:
    """Alice, a hub and Bob with payment channels between them, and a watchtower."""

    def __init__(self, folder, all_, home):
        self.all, self.home, self.servers = all_, home, all_.servers
        self.alice, self.hub, self.bob = self.parties = all_.parties
        self.guards = [Watchtower("", lambda _: home, party.store, party) for party in self.parties]
        self.tower = Watchtower("", lambda _: home, Store(folder / "tower.sqlite"), None)

    def open(self, payer, payee, coins=100, period=600):
        channel = self.parties[payer].open(self.servers[payee].url, 0, period)
        run_steps(self.home.deposit("", channel.terms, channel.me, coins * COIN, 0))
        for each in (payer, payee):
            self.parties[each].refresh(channel.terms.id)
        return channel.terms.id

    def terms(self, id):
        return next(channel.terms for party in self.parties for channel in party.store.channels() if channel.terms.id == id)

    def closes(self, party, id):
        """Close the channel unilaterally as `party`."""
        terms = self.terms(id)
        run_steps(self.home.close("", terms, terms.party(ADDRESSES[party]), self.parties[party].key))

    def look(self, *parties):
        """Poll the parties' guards once and return their messages."""
        return [said for each in parties for said in self.guards[each].poll()]

    def settle(self, id, *parties):
        """Let the dispute period pass and settle the channel."""
        self.home.pass_seconds(self.terms(id).period + 1)
        self.look(*parties)
        if not self.home.state(id).is_over:
            run_steps(self.home.settle("", self.terms(id)))

    def coins(self):
        """Return the coins that the contract has paid to Alice, the hub and Bob."""
        return tuple(self.home.world.balance(each) / COIN for each in ADDRESSES)


@contextmanager
def playing(folder, monkeypatch, **options):
    home = ChainHome()
    monkeypatch.setattr("shardnet.apps.payments.party.time", SimpleNamespace(monotonic=lambda: home.now))
    with members(folder, home, **options) as all_:
        play = Play(folder, all_, home)
        try:
            yield play
        finally:
            play.tower._store.close()
