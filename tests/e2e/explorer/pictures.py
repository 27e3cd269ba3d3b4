"""Regenerates the explorer's screenshots in docs/images: `make screenshots`."""

from __future__ import annotations

import subprocess
import tempfile
import time
from functools import partial
from pathlib import Path

from coincurve import PrivateKey
from eth_abi import encode

from benchmarks.load.profiles import Profile, play
from benchmarks.load.target import running_network
from primitives.dev_accounts import COIN, FAUCET_ACCOUNT
from primitives.economy import STAKING
from shard.contracts import OUTBOX as OUTBOX_ADDRESS
from shard.contracts import OUTBOX_CONTRACT, STAKING_CONTRACT
from shardnet.client.rpc import Client
from shardnet.testing import start_network
from tests.e2e.accounts import known_account, next_nonce, sign
from tests.e2e.explorer.browser import Page, browsing
from tests.e2e.explorer.samples import submit, wait_result
from tests.e2e.explorer.wallet.form import NEWEST, fill_form, send_form, wait_in
from tests.e2e.harness import NodeCluster, make_options, running, wait_for
from tests.shardnet.dev.output.support import SHOP, TICKETS, running_dev

IMAGES = Path(__file__).parents[3] / "docs" / "images"
TRAFFIC_SECONDS = 40
DESKTOP, PHONE = (1440, 900), (390, 844)
NARROW_WIDTH, NARROW_SCALE, MARGIN_PIXELS = 1060, 1.5, 18
OUTBOX = "0x" + OUTBOX_ADDRESS.hex()
VIEWS = (("overview", "", "Balanced"), ("placement", "placement", "to Shard 0"), ("economy", "economy", "New coins"))
"""The name, route and awaited text of each view that is drawn for both a desktop and a phone."""


class Sender:
    """A test account that sends without waiting."""

    def __init__(self, cluster: NodeCluster, index: int, shard: int) -> None:
        self.client: Client = cluster.client(0, shard)
        self.account, self.shard = known_account(index), shard
        self._nonce = next_nonce(self.client, self.account)

    def send(self, **fields: object) -> str:
        self._nonce += 1
        return str(self.client.call("eth_sendRawTransaction", sign(self.account, 735_700 + self.shard, self._nonce - 1, **fields)))

    def cross(self, amount: int) -> str:
        data = "0x" + OUTBOX_CONTRACT.encode_call("transfer", 1 - self.shard, known_account(9).address).hex()
        return self.send(to=OUTBOX, value=amount, gas=200_000, data=data)


def make_traffic(cluster: NodeCluster) -> None:
    """Send waves of transfers and messages in both directions for a while."""
    senders = [Sender(cluster, index, shard) for index in range(4) for shard in range(2)]
    end, turn = time.monotonic() + TRAFFIC_SECONDS, 0  # expires: the length of the traffic
    while time.monotonic() < end:
        for place, sender in enumerate(senders):
            for _ in range((turn + 3 * place) % 7):
                sender.send(to=known_account(place).address, value=COIN // 100 * (place + 1))
        if turn % 3 == 0:
            senders[turn % len(senders)].cross(COIN // 4 * (1 + turn % 7))
        turn += 1
        time.sleep(0.7)


def rejecting_code(reason: str) -> bytes:
    """Return the creation code of a contract that reverts every call with a short reason."""

    def ending_with(data: bytes, opcode: str) -> bytes:
        # Copy the data that follows these nine bytes to memory, and pass it to RETURN or REVERT.
        return bytes.fromhex(f"60{len(data):02x}8060095f395f{opcode}") + data

    return ending_with(ending_with(bytes.fromhex("08c379a0") + encode(("string",), (reason,)), "fd"), "f3")


def send_failing_call(cluster: NodeCluster) -> str:
    there, here = Sender(cluster, 7, 1), Sender(cluster, 7, 0)
    created = there.send(data="0x" + rejecting_code("the auction has ended").hex(), gas=500_000)
    contract = wait_for("contract", lambda: there.client.call("eth_getTransactionReceipt", created))["contractAddress"]
    fields = (1, contract, COIN, 100_000, here.account.address, b"\x01")
    sent = here.send(to=OUTBOX, value=COIN + COIN // 100, gas=400_000, data="0x" + OUTBOX_CONTRACT.encode_call("send", *fields).hex())
    receipt = wait_for("message", lambda: here.client.call("eth_getTransactionReceipt", sent))
    return str(receipt["logs"][0]["topics"][1])


def draw(page: Page, url: str, name: str, word: str, size: tuple[int, int] = DESKTOP, scheme: str = "light") -> None:
    """Save a picture of the view at `url`, once it has loaded and shows `word`."""
    page.open("about:blank")
    page.resize(*size, is_phone=size == PHONE, scale=2 if size == PHONE else 1)
    page.prefer(scheme)
    page.open(url)
    page.wait_text(word)
    page.wait("Boolean(document.querySelector('.weave-block.final, .life-way.done, .places-line, .ribbon'))")
    page.wait("!/loading/i.test(document.querySelector('main').innerText)")
    page.picture(IMAGES / f"explorer-{name}.jpg", quality=80)


def picture_down_to(page: Page, selector: str, name: str) -> None:
    """Save a picture of the page from its top to just below an element. It is narrow and sharp, so that it is legible in a README."""
    page.resize(NARROW_WIDTH, DESKTOP[1], scale=NARROW_SCALE)
    bottom = page.evaluate(f"scrollTo(0, 0), Math.ceil(document.querySelector({selector!r}).getBoundingClientRect().bottom)")
    page.resize(NARROW_WIDTH, bottom + MARGIN_PIXELS, scale=NARROW_SCALE)
    page.evaluate("document.activeElement.blur()")
    page.picture(IMAGES / f"explorer-{name}.jpg", quality=80)


def draw_messages_in_flight(page: Page, cluster: NodeCluster) -> None:
    """Save the README's picture: the top of the open overview, while some messages have arrived and others have not."""
    senders = [Sender(cluster, 5 + shard, shard) for shard in range(2)]
    for turn in range(60):
        sender = senders[turn % 2]
        sent = sender.cross(COIN // 4 * (turn + 1))
        wait_for("message", partial(sender.client.call, "eth_getTransactionReceipt", sent))
        if turn >= 7 and page.evaluate("document.body.innerText.includes('coins in flight')"):
            break
    page.wait_text("coins in flight", "Balanced")
    picture_down_to(page, ".panel:has(.weave-frame)", "live")


def draw_ticket_shop() -> None:
    with tempfile.TemporaryDirectory() as name, running_dev(Path(name), subprocess.DEVNULL) as dev, browsing(Path(name)) as page:
        dev.write_artifact("Tickets", TICKETS)
        shop = dev.deploy_everywhere(SHOP.bytecode)
        page.open(f"{dev.description['explorer']}#/contract/{shop}/0")
        submit(page, "buy", {"count": "2", "Coins to send": "2.1"})
        wait_result(page, "buy", "Success")
        page.wait_text("Contract creator")
        page.wait("!document.querySelector('main').innerText.includes('in flight')")
        submit(page, "orders", {"argument 1": dev.shards[0].call("eth_getLogs", {"address": shop, "fromBlock": "0x0"})[0]["topics"][1]})
        wait_result(page, "orders", "2")
        picture_down_to(page, ".functions", "contract")
        refused = dev.send(0, shop, SHOP.encode_call("buy", 2), 21 * COIN // 10)
        page.open(f"{dev.description['explorer']}#/shard/0/tx/{refused['transactionHash']}")
        page.wait_text("Tickets.onCrossShardResult(", "a message failed")
        picture_down_to(page, ".panel:has(.tree)", "tree")


def draw_wallet() -> None:
    with tempfile.TemporaryDirectory() as name, start_network(args=["--quiet"], folder=name) as network, browsing(Path(name)) as page:
        token = network.deploy_token(supply=1000 * COIN)
        page.open(f"{network.explorer}#/wallet/{token.address}")
        wait_in(page, ".route", "1,000 PBL")
        fill_form(page, "25")
        send_form(page)
        wait_in(page, NEWEST, "Arrived")
        wait_in(page, ".route", "975 PBL", "25 PBL")
        picture_down_to(page, ".wallet", "wallet")


def main() -> None:
    IMAGES.mkdir(exist_ok=True)
    draw_wallet()
    draw_ticket_shop()
    options = make_options(block_time_ms=1000, epoch_length=10)
    with tempfile.TemporaryDirectory() as name, running(Path(name) / "network", options) as cluster, browsing(Path(name)) as page:
        home = f"http://127.0.0.1:{cluster.options.metrics_port}/"
        page.resize(NARROW_WIDTH, DESKTOP[1], scale=NARROW_SCALE)
        page.open(home)
        data = "0x" + STAKING_CONTRACT.encode_call("delegate", 1).hex()
        Sender(cluster, 8, 0).send(to="0x" + STAKING.hex(), value=500 * COIN, gas=300_000, data=data)
        make_traffic(cluster)
        draw_messages_in_flight(page, cluster)
        client = cluster.client()
        logs = client.call("eth_getLogs", {"address": OUTBOX, "fromBlock": "0x1", "topics": ["0x" + OUTBOX_CONTRACT.topics["Sent"].hex()]})
        credited = logs[0]["topics"][1]
        target, payer = running_network(cluster.options.url(0, 0), cluster.options.chain_id_base, 2), FAUCET_ACCOUNT.key
        play(Profile.DEFI, target, PrivateKey(bytes.fromhex(payer.removeprefix("0x"))), 240, 24, lambda sent: None)
        for view, route, word in VIEWS:
            draw(page, f"{home}#/{route}", view, word)
            draw(page, f"{home}#/{route}", f"{view}-phone", word, PHONE)
        draw(page, f"{home}#/message/{credited}", "message-phone", "Delivered", PHONE, "dark")
        # This call comes last, or the picture of the placement would show it beside the contracts that its advice is about.
        draw(page, f"{home}#/message/{send_failing_call(cluster)}", "message", "Refunded")


if __name__ == "__main__":
    main()
