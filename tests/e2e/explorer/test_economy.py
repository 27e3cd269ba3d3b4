"""The "Economy" page in a browser: the diagram of an epoch's flows, and the lookup of an account's stake."""

import re
from collections.abc import Iterator
from dataclasses import replace

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from tests.e2e.harness import NodeCluster, make_options, running, wait_for

CUT = "document.documentElement.scrollWidth > window.innerWidth"
STAKER, STRANGER = TEST_ACCOUNTS[3].address.lower(), "0x" + "77" * 20


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    """A network with short epochs, and coins delegated to validator 1."""
    options = replace(make_options(nodes=2), epoch_length=6, block_time_ms=500, idle_block_time_ms=500)
    with running(tmp_path_factory.mktemp("economy") / "network", options) as cluster:
        done = cluster.command("stake", "delegate", "--from", "3", "--validator", "1", "--value", "500", "--shard", "1")
        assert done.returncode == 0, done.stdout + done.stderr
        yield cluster


def test_economy_diagram_shows_the_flows_of_the_last_epoch(cluster, page, home):
    client = cluster.client()
    wait_for(
        "reward of delegators",
        lambda: any(
            int(flow["value"], 16)
            for epoch in client.call("beacon_getEconomyHistory", None, "0x1")
            for flow in epoch["flows"]
            if flow["name"] == "issuedToDelegators"
        ),
    )
    page.open(f"{home}#/economy")
    page.wait_text("Fees, rewards and staking", "Fees", "New coins", "Burned", "Treasury", "Delegators", "Beacon block proposers received")
    page.wait_text("as commission, including the commission on their own stake.")
    page.wait("document.querySelectorAll('.ribbon.from-1').length === 2")
    read = "document.querySelector('.view .pill').innerText, document.querySelector('.flows svg').getAttribute('aria-label')"
    epoch, label = page.evaluate(f"[{read}]")
    [accounts] = client.call("beacon_getEconomyHistory", hex(int(re.sub(r"\D", "", epoch))), "0x1")
    issued = next(int(flow["value"], 16) for flow in accounts["flows"] if flow["name"] == "issuedToDelegators")
    shown = float(re.search(r"New coins to Delegators ([\d.]+)", label).group(1))
    assert abs(shown - issued / 10**18) < 0.0002


def test_stake_lookup_shows_an_accounts_stake_and_release_epoch(cluster, page, home):
    page.open(f"{home}#/economy")
    page.wait_text("Stake by account")
    page.fill("#staker", "0x12")
    page.click("form.inline button")
    assert (
        page.evaluate("document.querySelector('#staker').validationMessage") == "An address has 40 hexadecimal digits, with or without 0x."
    )
    page.fill("#staker", STAKER)
    page.click("form.inline button")
    page.wait("/Value\\s+5\\d\\d\\./.test(document.body.innerText)")  # 500 coins, and the rewards of the epochs since.
    command = "stake", "undelegate", "--from", "3", "--validator", "1", "--shard", "1", "--percent", "10", "--timeout", "1"
    assert cluster.command(*command).returncode != 0, "it takes 8 epochs"
    page.wait("/will be released after epoch \\d+/.test(document.body.innerText)")
    page.open(f"{home}#/economy/{STRANGER}")
    page.wait_text("This account has no stake.")


@pytest.mark.parametrize(("width", "height"), [(360, 780), (1280, 900)])
def test_economy_page_fits_the_viewport(page, home, width, height):
    page.resize(width, height, is_phone=width == 360)
    page.open(f"{home}#/economy/{STAKER}")
    page.wait_text("Value")
    page.wait("document.querySelector('.ribbon') !== null")
    assert not page.evaluate(CUT)
    texts = "[...document.querySelectorAll('.flows text')].map((text) => text.getBoundingClientRect())"
    assert page.evaluate(f"{texts}.every((box) => box.left >= 0 && box.right <= window.innerWidth && box.height > 8)")
