"""The placement view in a browser, on a network whose orders call a pool of the other shard."""

import coincurve

from benchmarks.load.profiles import Profile, play
from benchmarks.load.target import running_network
from primitives.dev_accounts import FAUCET_ACCOUNT

CUT = "document.documentElement.scrollWidth > window.innerWidth"
DRAW = """void import(new URL("lib/places.js", document.querySelector("script[type=module]").src)).then(({ placementDiagram }) => {
  const shop = { shard: "0x1", address: "0xaaaa" };
  const paid = { contracts: [{ shard: "0x0", address: null }, shop], calls: "0x9", gas: "0x1", through: ["0xcccc"] };
  const switched = { contracts: [{ shard: "0x0", address: "0xbbbb" }, shop], calls: "0x0", gas: "0x0", changes: "0x9" };
  const diagram = placementDiagram([{}, {}], [paid, switched], new Map(), 600);
  window.titles = [...diagram.querySelectorAll(".places-line")].map((line) => line.textContent);
})"""


def test_placement_page_shows_advice_and_previews_its_effect(cluster, page, home):
    target = running_network(cluster.options.url(0, 0), cluster.options.chain_id_base, 2)
    payer = coincurve.PrivateKey(bytes.fromhex(FAUCET_ACCOUNT.key.removeprefix("0x")))
    play(Profile.DEFI, target, payer, 96, 24, lambda sent: None)
    page.open(f"{home}#/placement")
    page.wait_text("of all transactions are cross-shard", "to Shard 0", "Cross-shard")
    before = page.evaluate("document.querySelectorAll('.places-line.apart').length")
    page.click(".places-move")
    page.wait_text("After the move", "Holders must approve it again")
    assert page.evaluate("document.querySelector('.places-move').getAttribute('aria-pressed')") == "true"
    assert page.evaluate("document.querySelectorAll('.places-line.apart').length") < before
    for width, height in ((390, 844), (1280, 900)):
        page.resize(width, height, is_phone=width == 390)
        page.wait("document.querySelector('.places-column') !== null")
        assert not page.evaluate(CUT)


def test_diagram_draws_lines_only_for_calls(page, home):
    page.open(f"{home}#/placement")
    page.wait_text("of all transactions are cross-shard")
    page.evaluate(DRAW)
    assert page.wait("window.titles") == ["users and 0xaaaa: 9 calls per epoch, through 0xcccc"]
