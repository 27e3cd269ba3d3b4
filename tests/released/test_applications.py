"""The payment channel and the zk rollup that a release stored continue to pay, and the output of `shardnet zk` stays compatible."""

import json
import sqlite3
from contextlib import closing

import pytest

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from tests.e2e.harness import balance, wait_for
from tests.released import zk
from tests.released.kept import SINCE_0_3, SINCE_0_4, compare, released, require_kept
from tests.released.services import serving
from tests.released.shapes import strange
from tests.released.test_data import shardnet, started, unpack

pytestmark = [pytest.mark.e2e, pytest.mark.release, pytest.mark.parametrize("release", SINCE_0_3)]

PAYER = "5"
PAYEE = "6"
ZK_DEPOSIT_WEI = 5 * COIN
ZK_FEE_WEI = COIN // 1000


def set_payee_url(folder, url):
    """Replace the URL in the payer's stored channel, because another program may have the recorded port."""
    path = folder / "payments" / f"{TEST_ACCOUNTS[int(PAYER)].address[2:].lower()}.sqlite"
    with closing(sqlite3.connect(path)) as database, database:
        [(body,)] = database.execute("select body from channels")
        database.execute("update channels set body = ?", [body.replace(json.loads(body)["url"].encode(), url.encode())])


def test_payment_channel_stored_by_a_release_takes_another_payment_and_pays_out(release, tmp_path):
    [listing] = unpack(release, tmp_path)["commands"]
    [channel] = listing["answer"]["channels"]
    folder = tmp_path / "network"
    address = TEST_ACCOUNTS[int(PAYEE)].address
    with started(folder) as (_, clients), serving(folder, "pay", "serve", "--from", PAYEE, "--shard", "1") as payee:
        set_payee_url(folder, payee["url"])
        before = balance(clients[1], address)
        shardnet(folder, "pay", "send", channel["channel"], "--from", PAYER, "--amount", "1")
        shardnet(folder, "pay", "close", channel["channel"], "--from", PAYER)
        wait_for("payout", lambda: balance(clients[1], address) > before)
        assert balance(clients[1], address) == before + channel["balance"] + COIN


def test_zk_rollup_stored_by_a_release_proves_a_withdrawal_with_its_stored_key(release, tmp_path):
    rollup = unpack(release, tmp_path)["zk"]
    folder = tmp_path / "zk"
    [key] = (folder / "rollups").glob("*.key")
    stored_key = key.read_bytes()

    def rollup_balance():
        return json.loads(shardnet(folder, "zk", "status", rollup["contract"], "--of", rollup["from"], "--json"))["account"]["balance"]

    with started(folder) as (_, clients), serving(folder, "zk", "start", "--slots", "1", "--from", rollup["operator"]) as operator:
        assert operator["contract"] == rollup["contract"]
        assert rollup_balance() == ZK_DEPOSIT_WEI
        before = balance(clients[0], rollup["holder"])
        shardnet(folder, "zk", "withdraw", rollup["contract"], "--from", rollup["from"], "--amount", "2")
        assert balance(clients[0], rollup["holder"]) == before + 2 * COIN
        assert rollup_balance() == ZK_DEPOSIT_WEI - 2 * COIN - ZK_FEE_WEI
        shardnet(folder, "zk", "withdraw", rollup["contract"], "--from", rollup["from"], "--force")
        assert rollup_balance() == 0
        status = shardnet(folder, "zk", "status", rollup["contract"], "--of", rollup["from"])
        has_first_circuit = release not in SINCE_0_4
        assert ("does not void signatures" in status) == has_first_circuit
        shardnet(folder, "audit")
    assert key.read_bytes() == stored_key


def test_zk_commands_stay_compatible_with_each_release(release, tmp_path):
    require_kept(release, "zk", compare(released(release, "zk"), zk.describe(tmp_path), "zk", strange))
