"""The explorer folds adapters as `shardnet trace` does, and shows a failed job as a failure."""

import json
import subprocess
from collections import Counter
from collections.abc import Iterator
from functools import partial

import pytest

from shardnet.testing import Network, connect
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.test_dev import row_of
from tests.shardnet.adapters import trees
from tests.shardnet.adapters.applications import built_project
from tests.shardnet.adapters.support import ON_BOTH_KINDS, STANDARDS, Mode
from tests.shardnet.adapters.trees import SCENARIOS
from tests.shardnet.dev.output.support import Dev, running_dev

OUTLINE = r"""[...document.querySelectorAll('.tree > li')].flatMap((leg, i) => {
  const role = leg.querySelector('strong').textContent, shard = leg.querySelector('.chain').textContent.toLowerCase();
  const call = (row) => /^\w+\.\w+(?=\()/.exec(row.textContent)?.[0];
  const label = (row) => row.matches('.failed') ? '✗'
    : row.matches('.job') ? row.querySelector('.pill')?.textContent ?? (row.querySelector('code') ? '(command)' : '(remark)')
      : call(row) ?? /^emits (\w+)/.exec(row.textContent)?.[1].replace(/^/, 'event ');
  const head = { Delivery: `message to ${shard}`, 'Later delivery': `later, message to ${shard}`,
    'Later transaction': 'later, transaction' };
  return [i > 0 && (head[role] ?? role), ...[...leg.querySelectorAll('.frame')].map(label)].filter(Boolean);
})"""
"""The lines of the call tree, in the words of `trees.outline`. A failure is a line of its own."""
TREE = "document.querySelector('.tree')?.innerText ?? ''"


@pytest.fixture(scope="module")
def dev() -> Iterator[Dev]:
    with running_dev(built_project(), subprocess.DEVNULL) as dev:
        yield dev


@pytest.fixture(scope="module")
def connected(dev: Dev) -> Iterator[Network]:
    with connect(dev.description["url"], dev.folder) as network:
        for standard in STANDARDS:
            network.adapter(standard, strict=False)
            network.adapter(standard, strict=True)
        yield network


@pytest.fixture
def network(connected: Network, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[Network]:
    monkeypatch.setattr(connected, "adapter", partial(connected.adapter, strict=getattr(request, "param", None) == "strict"))
    snapshot = connected.snapshot()
    yield connected
    connected.revert(snapshot)


@pytest.fixture
def page(clean_page: Page) -> Page:
    return clean_page


@pytest.fixture
def home(dev: Dev) -> str:
    return str(dev.description["explorer"])


def header_is(text: str) -> str:
    return f"document.querySelector('.heading .pill')?.textContent === {json.dumps(text)}"


@ON_BOTH_KINDS
@pytest.mark.parametrize("name", SCENARIOS)
def test_the_tree_has_the_lines_of_the_command(page: Page, network: Network, home: str, name: str) -> None:
    hash = SCENARIOS[name](network)
    shard = next(each.number for each in network.shards if each.rpc("eth_getTransactionByHash", hash))
    page.open(f"{home}#/shard/{shard}/tx/{hash}")
    page.wait(TREE)
    # The explorer lists a transaction's messages after its calls, so the order differs. `OUTLINE` has only the calls of named contracts.
    text = trees.expected_outline(name, network).replace(" ✗", "\n✗").replace("call to", "message to").replace("transfer to", "message to")
    shown = [line.replace("Job ", "job ").replace("Sent again", "job sent again") for line in page.evaluate(OUTLINE)]
    assert Counter(shown) == Counter(line.strip() for line in text.splitlines() if line.strip() != "ADDRESS")


def test_the_toggle_shows_all_calls(page: Page, network: Network, home: str) -> None:
    page.open(f"{home}#/shard/0/tx/{trees.compose_with_coins_and_a_native_drop(network)}")
    assert page.wait(TREE).count("sends ") == 2
    page.click("#all-calls")
    page.wait_text("Inbox.messageSender(", "LayerZeroEndpoint.runJob(", "LayerZeroEndpoint.proceed(", "emits JobDone(")
    page.click("#all-calls")
    page.wait(f"!({TREE}).includes('Inbox')")


def test_an_imitator_keeps_its_calls_except_those_to_inbox(page: Page, network: Network, home: str) -> None:
    page.open(f"{home}#/shard/0/tx/{trees.imitated_send(network)}")
    page.wait_text(".arrive(", ".runJob(", "emits JobDone(")
    assert "Inbox." not in page.evaluate(TREE)


def test_a_failed_job_is_a_failure_until_it_succeeds(page: Page, network: Network, home: str) -> None:
    hash = trees.job_that_fails_twice(network)
    (job,) = network.jobs()
    message = network.shards[0].rpc("shard_getCrossShardTransaction", hash)["receipts"][0]["id"]
    for path in (f"shard/1/tx/{message}", f"shard/0/tx/{hash}"):
        page.open(f"{home}#/{path}")
        page.wait_text("Success, but a job failed", "Job failed: Refused()", f"shardnet jobs --retry {job.id}")
    page.open(f"{home}#/transactions")
    assert "Job failed" in page.wait(row_of(message))
    page.open(f"{home}#/messages")
    page.wait_text("Job failed")
    page.open(f"{home}#/message/{message}")
    page.wait(header_is("Job failed") + " && document.querySelector('.life-list .bad')?.innerText.includes('Job failed')")

    network.contract_at("Recorder", job.app).on[1].write.setMode(Mode.ACCEPT, b"")
    network.run_job(job)
    page.wait(header_is("Delivered") + f" && ({TREE}).includes('Job done') && !document.querySelector('.notice')")
    page.open(f"{home}#/shard/0/tx/{hash}")
    page.wait(header_is("Success"))
    page.open(f"{home}#/transactions")
    assert "Job retried" in page.wait(row_of(message))


def test_an_undelivered_message_is_a_failure_until_it_is_sent_again(page: Page, network: Network, home: str) -> None:
    page.open(f"{home}#/shard/0/tx/{trees.undelivered_message(network)}")
    page.wait_text("Success, but a job failed", "Job undelivered: ", "Send it again with shardnet jobs --retry 0x")
    network.run_job(*network.jobs())
    page.wait(header_is("Success") + f" && ({TREE}).includes('Recorder.handle(')")
