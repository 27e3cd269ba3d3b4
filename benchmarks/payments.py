"""Measures one payment channel's throughput, including signing, HTTP, verification and both parties' disk writes."""

from __future__ import annotations

import secrets
import tempfile
import threading
import time
from pathlib import Path

import coincurve

from benchmarks.statistics import Figure
from shardnet.apps.http import Server
from shardnet.apps.payments.party import Party
from shardnet.apps.payments.rules import Channel
from shardnet.apps.payments.store import Store
from shardnet.apps.payments.terms import Terms
from shardnet.client.tracker import run_steps

PAYMENTS = 20_000


def _no_home(shard: int) -> None:
    raise AssertionError("a payment channel party tried to access a shard, but this benchmark starts no network")


def measure_payments(payments: int = PAYMENTS) -> list[Figure]:
    """Measure payments per second and per CPU second. Both parties run in this process, so the CPU time covers both."""
    with tempfile.TemporaryDirectory(prefix="shardnet-bench-") as folder:
        parties = [
            Party(coincurve.PrivateKey(), 0, Store(Path(folder) / f"{name}.sqlite"), _no_home, rechecks=False)  # type: ignore[arg-type]
            for name in ("payer", "payee")
        ]
        terms = Terms(
            parties=(parties[0].address, parties[1].address),
            shards=(0, 0),
            period=600,
            salt=secrets.randbits(63),
            home=0,
            chain_id=1,
            contract=bytes(20),
        )
        server = Server("127.0.0.1", 0, parties[1].handlers)
        for number, party in enumerate(parties):
            party.store.put(Channel(terms, number, server.url, (payments, 0)))
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        try:
            started = time.monotonic()
            processor = time.process_time()
            run_steps(parties[0].pay(terms.id, 1, payments))
            seconds = time.monotonic() - started
            processor = time.process_time() - processor
            assert parties[1].store.channel(terms.id).newest(0).total == payments, "all have arrived"
        finally:
            server.shutdown()
            server.server_close()
            thread.join()
            for party in parties:
                party.close()
    return [
        Figure("payments", "payments per processor second, both parties", payments / processor, "/s", 2000, at_least=True),
        Figure("payments", "payments per second", payments / seconds, "/s"),
    ]
