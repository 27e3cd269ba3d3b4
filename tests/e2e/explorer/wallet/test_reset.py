"""A tab that stays open while its network is created anew."""

import re
from dataclasses import replace
from pathlib import Path

import pytest

from tests.e2e.accounts import known_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.wallet.form import forget_all, text_of, wait_in
from tests.e2e.harness import NodeCluster, make_options, running

WALLET = "window.ethereum = { request: async ({ params }) => { window.added = params[0]?.chainId ?? window.added; } }"


@pytest.mark.parametrize(("base", "advice"), [(735_800, "delete the old shards"), (735_700, "Delete activity and nonce data")])
def test_open_tab_gives_wallets_the_new_network(clean_page: Page, tmp_path: Path, base: int, advice: str) -> None:
    page = clean_page
    with running(tmp_path / "old", make_options(nodes=1)) as old:
        page.open(f"{old.options.url(0, 0)}/explorer/#/wallet")
        page.fill("#faucet-address", known_account(0).address)
        page.click("button", "Request 100 coins")
        page.wait_text("in block")
    new = NodeCluster(tmp_path / "new", replace(old.options, chain_id_base=base))
    assert new.genesis.root != old.genesis.root
    try:
        new.start()
        wait_in(page, "#banner", "The network was reset.")
        page.evaluate(WALLET)
        wait_in(page, "#banner", advice)
        page.click("button", "Add shard 1 to wallet")
        assert int(page.wait("window.added"), 16) == base + 1
        assert "in block" not in page.text()
        page.click("#nav a", "Overview")
        page.wait_text("Beacon chain")
        page.wait("!document.querySelector('#banner').textContent.includes('reset')")
        assert new.genesis.root.hex()[:6] in text_of(page, "#foot")
        forget_all(page)
    finally:
        new.stop()
    page.problems[:] = [each for each in page.problems if not re.search("Failed to load resource|WebSocket connection", each)]
