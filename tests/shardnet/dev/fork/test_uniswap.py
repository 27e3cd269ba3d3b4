"""A forked Uniswap v3 behaves as on anvil's fork, and serves another shard."""

import json
import subprocess
from contextlib import closing

import pytest

from benchmarks.load.pools import FACTORY_ARTIFACT
from benchmarks.paired.fork import LARGE, LIVE_OPTIONS, SMALL, SWAP, SWAP_REQUESTS_MAX, forked_dev, run_steps, swap
from benchmarks.paired.fork_market import HOLDER, OWNER, call_data, deploy_market, send
from benchmarks.paired.fork_proxy import running_proxy
from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from shard.contracts import OUTBOX
from shardnet.client.rpc import Client
from tests.e2e.clients import require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.dev.real_anvil import running_real_anvil
from tests.shardnet.dev.support import COMMAND


def outcome(client, market, proxy):
    """Return the results of a swap, a quote and a swap across ten ticks, and every word of storage that the last one touches."""
    steps = run_steps(client, market, proxy)
    call = {"from": HOLDER, "to": market.router, "data": market.swap(LARGE, HOLDER)}
    touched = client.call("eth_createAccessList", call, "latest")["accessList"]
    large = swap(client, market, LARGE, market.timestamp + 2000)
    slots = {(entry["address"], slot) for entry in touched for slot in entry["storageKeys"]}
    words = {key: client.call("eth_getStorageAt", *key, "latest") for key in slots}
    return steps, ([step.result for step in steps.values()], large, words)


@pytest.mark.long
def test_uniswap_on_a_fork_gives_the_same_results_as_on_anvil_and_accepts_cross_shard_swaps(tmp_path):
    require_installed("Uniswap v3", ROOT / FACTORY_ARTIFACT)
    with running_real_anvil(*LIVE_OPTIONS) as live_url, closing(Client(live_url)) as live, running_proxy(live_url) as proxy:
        market = deploy_market(live, ROOT)
        proxy.hides_development_chain = True
        fork_flags = ("--fork-url", proxy.url, "--fork-block-number", str(market.block), "--no-rate-limit", "--no-storage-caching")
        with running_real_anvil(*fork_flags, "--hardfork", "osaka") as url, closing(Client(url)) as anvil:
            _, expected = outcome(anvil, market, proxy)
        with forked_dev(proxy.url, market.block, tmp_path) as url, closing(Client(url)) as dev:
            steps, found = outcome(dev, market, proxy)
        assert found == expected
        assert len(found[2]) > 40
        assert steps[SWAP].requests <= SWAP_REQUESTS_MAX

        proxy.requests.clear()
        with forked_dev(proxy.url, market.block, tmp_path) as url, closing(Client(url)) as dev, closing(Client(f"{url}/shard/1")) as other:
            assert outcome(dev, market, proxy)[1] == expected
            methods = [call["method"] for request in proxy.requests for call in request]
            assert methods == ["eth_chainId", "eth_getBlockByNumber", "web3_clientVersion", "hardhat_metadata"]

            dev.call("anvil_reset")
            dev.call("anvil_impersonateAccount", HOLDER)
            alias = "0x" + keccak256(b"shardnet.alias" + (1).to_bytes(4, "big") + bytes.fromhex(OWNER[2:]))[12:].hex()
            send(dev, HOLDER, market.tokens[0], call_data("transfer", "address uint256", alias, SMALL))
            approval = call_data("approve", "address uint256", market.router, SMALL)
            for to, data in ((market.tokens[0], approval), (market.router, market.swap(SMALL, alias))):
                call = call_data("send", "uint32 address uint256 uint64 address bytes", 0, to, 0, 500_000, OWNER, bytes.fromhex(data[2:]))
                send(other, OWNER, "0x" + OUTBOX.hex(), call, value=COIN)
            bought = dev.call("eth_call", {"to": market.tokens[1], "data": call_data("balanceOf", "address", alias)}, "latest")
            assert int(bought, 16) == market.quote(live, SMALL) > 0
            assert json.loads(subprocess.run([*COMMAND, "audit", "--rpc", url, "--json"], capture_output=True, check=False).stdout)["ok"]
