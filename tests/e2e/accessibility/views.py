"""An example of each route of the explorer, and a development chain with data for all of them."""

from __future__ import annotations

import re
from dataclasses import dataclass

from coincurve import PrivateKey

from benchmarks.load.profiles import Profile, play
from benchmarks.load.target import running_network
from primitives.dev_accounts import COIN
from primitives.economy import STAKING
from shard.contracts import STAKING_CONTRACT
from shardnet.testing import connect
from tests.e2e.accounts import known_account
from tests.e2e.explorer.sending import CHAIN_IDS, OUTBOX
from tests.e2e.explorer.sources import vault
from tests.e2e.harness import run_command
from tests.shardnet.dev.output.support import BUYER, SHOP, TICKETS, Dev

_PARAMETER = re.compile(r"\$\{\w+\}|\(\.\+\)")


@dataclass(frozen=True)
class View:
    route: str
    """The pattern, as app.js writes it."""
    arguments: str
    """The values of the pattern's parameters, with spaces between them. A name in braces is a key of the result of `fill_chain`."""
    ready: str
    """A selector that matches once the view shows its data."""

    def path(self, values: dict[str, str]) -> str:
        arguments = iter(self.arguments.format_map(values).split())
        return _PARAMETER.sub(lambda _: next(arguments), self.route)


VIEWS = (
    View("/", "", ".weave-block"),
    View("/shard/${NUMBER}", "0", "tbody a"),
    View("/shard/${NUMBER}/from/${NUMBER}", "0 3", "tbody a"),
    View("/shard/${NUMBER}/block/${NUMBER}", "0 {block}", "tbody a"),
    View("/shard/${NUMBER}/block/${HASH}", "0 {block_hash}", "tbody a"),
    View("/shard/${NUMBER}/tx/${HASH}", "0 {refused}", ".tree .frame.failed"),
    View("/shard/${NUMBER}/tx/${HASH}", "0 {token_transfer}", ".movements li"),
    View("/transactions", "", ".transactions tbody a"),
    View("/transactions/from/${CURSOR}", "3.0-x", ".transactions tbody a"),
    View("/address/${ADDRESS}", "{account}", ".transactions tbody a"),
    View("/address/${ADDRESS}", "{token}", ".token-facts"),
    View("/address/${ADDRESS}/from/${CURSOR}", "{account} {block}.0-x", ".transactions tbody a"),
    View("/contract/${ADDRESS}", OUTBOX, ".function"),
    View("/contract/${ADDRESS}/${NUMBER}", "{shop} 1", ".returned"),
    View("/contract/${ADDRESS}/${NUMBER}/source", "{verified} 0", ".source pre"),
    View("/messages", "", "tbody a"),
    View("/message/${HASH}", "{message}", ".life-step.bad"),
    View("/validators", "", ".members"),
    View("/validators/${NUMBER}", "0", ".members"),
    View("/beacon", "", "tbody a"),
    View("/beacon/from/${NUMBER}", "3", "tbody a"),
    View("/beacon/block/${NUMBER}", "2", ".facts"),
    View("/beacon/block/${HASH}", "{beacon_hash}", ".facts"),
    View("/placement", "", ".view:has(.places-move) .places-contract"),
    View("/supply", "", ".equation"),
    View("/economy", "", ".ribbon"),
    View("/economy/${ADDRESS}", "{account}", ".view:has(.ribbon) .facts"),
    View("/revenue", "", "tbody a"),
    View("/wallet", "", ".held-tokens li"),
    View("/wallet/${ADDRESS}", "{token}", ".held-tokens li"),
    View("/faucet", "", ".held-tokens li"),
    View("/search/(.+)", "box", ".lines a"),
    View("/tx/${HASH}", "0x" + "77" * 32, ".empty"),
    View("/no-such-view", "", ".nothing"),
)


def fill_chain(dev: Dev) -> dict[str, str]:
    """Give every view something to show. Return the hashes, numbers and addresses that `VIEWS` names."""
    url = dev.description["url"]
    dev.send(0, "0x" + STAKING.hex(), STAKING_CONTRACT.encode_call("delegate", 0), 500 * COIN)
    build = vault("Vault", "amount", "tip")
    verified = build.deploy(dev)
    build.verify(dev, verified)
    play(Profile.DEFI, running_network(url, CHAIN_IDS[0], 2), PrivateKey(known_account(1).key), 24, 1000, lambda sent: None)
    played = run_command("scenario", "run", "art", "--rpc", url)
    assert played.returncode == 0, played.stderr
    with connect(url, dev.folder) as network:
        token = network.deploy_token()
        token_transfer = token.on[0].write.sendTo(1, known_account(1).address, COIN, value=COIN // 10)
    dev.write_artifact("Tickets", TICKETS)
    shop = dev.deploy_everywhere(SHOP.bytecode)
    # The shop has three tickets, so the second purchase fails on the other shard.
    _, refused = (dev.send(0, shop, SHOP.encode_call("buy", 2), 21 * COIN // 10) for _ in range(2))
    return {
        "account": BUYER.address,
        "beacon_hash": dev.shards[0].call("beacon_getBlock", "0x2")["hash"],
        "block": str(int(refused["blockNumber"], 16)),
        "block_hash": refused["blockHash"],
        "message": next(log["topics"][1] for log in refused["logs"] if log["address"] == OUTBOX),
        "refused": refused["transactionHash"],
        "shop": shop,
        "token": token.address,
        "token_transfer": token_transfer.hash,
        "verified": verified,
    }
