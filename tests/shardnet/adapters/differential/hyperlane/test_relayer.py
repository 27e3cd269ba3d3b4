"""The strict mailbox's jobs, which have no counterpart in the published contracts: their gas, their relayer and their reasons."""

import re

import pytest

from primitives.hashing import keccak256
from shardnet.client.adapters.jobs import RUNNER
from shardnet.testing import Reverted, Step
from tests.e2e.harness import ROOT
from tests.shardnet.adapters.differential.hyperlane.applications import (
    DOMAINS,
    MAILBOX,
    OWNER,
    TRUSTED_RELAYER,
    VALIDATOR,
    Reaction,
    probe_body,
)
from tests.shardnet.adapters.support import hyperlane_metadata, padded
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.long


class Route:
    """Sends messages from shard 0 to the probe on shard 1."""

    def __init__(self, world):
        self.network = world.network
        self.mailbox = world.mailbox
        self.there = world.mailbox.on[1]
        self.app = world.apps[1]

    def use(self, module):
        """Give the probe a module, by name or address."""
        self.app.probe.write.setModule(padded(self.app.modules.get(module, module)))

    def send(self, body=b"", metadata=b""):
        args = (DOMAINS[1], padded(self.app.probe.address), body, metadata)
        return self.mailbox.on[0].write.dispatch(*args, value=self.mailbox.on[0].read.quoteDispatch(*args))

    def outcome(self, sent):
        (job,) = self.network.wait_for_messages(sent, HANG_TIMEOUT_SECONDS)
        return job


@pytest.fixture
def route(strict_world):
    strict_world.network.release_jobs()
    return Route(strict_world)


def message_of(sent):
    return next(each.args["message"] for each in sent.events if each.name == "Dispatch")


def test_a_multisig_module_fails_until_the_guides_function_signs(route):
    route.use("multisig")
    sent = route.send()
    job = route.outcome(sent)
    assert job.error == ("SignaturesNeeded", (route.app.modules["multisig"], "call process with them, or use the default module"))
    assert "use the default module" in job.reason
    guide = {}
    exec(re.search(r"```python\n(from eth_account.*?)```", (ROOT / "docs/reference/adapters.md").read_text(), re.DOTALL)[1], guide)
    with pytest.raises(Reverted, match="!threshold"):
        guide["process_signed"](route.mailbox, sent, 1, ["0x" + "11" * 32])
    guide["process_signed"](route.mailbox, sent, 1, [VALIDATOR.key])
    assert route.outcome(sent).success
    assert route.network.jobs() == []


@pytest.mark.parametrize(
    ("kind", "error"), [(4, "SignaturesNeeded"), (10, "SignaturesNeeded"), (0, "UnsupportedModuleType"), (7, "UnsupportedModuleType")]
)
def test_a_module_that_needs_metadata_fails_even_if_it_would_accept(route, kind, error):
    route.use(route.network.create("HyperlaneProbe", [MAILBOX, kind], shard=1).address)
    assert route.outcome(route.send()).error.name == error


def test_an_aggregation_names_its_member_that_needs_signatures(route):
    route.use("signed")
    assert route.outcome(route.send()).error.args[0] == route.app.modules["multisig"]


def test_a_trusted_relayer_must_run_the_job(route):
    route.use("trusted")
    assert route.outcome(route.send()).error == ("RelayerNotTrusted", (TRUSTED_RELAYER, "run the job from that account"))
    assert route.network.run_job(*route.network.jobs(), sender=TRUSTED_RELAYER).success


def test_arrival_dev_and_explore_relay_from_one_account(route):
    route.use(route.app.create("TrustedRelayerIsm", MAILBOX, RUNNER).address)
    assert route.outcome(route.send()).success
    assert route.outcome(route.send(metadata=hyperlane_metadata(2_000_000))).success

    def nothing_is_left():
        assert route.network.jobs() == []

    route.network.explore({"alice": [Step("sends", route.send, shard=0)]}, nothing_is_left)


def test_a_cycle_of_routes_ends(route):
    routing = route.app.create("DomainRoutingIsm")
    routing.write.initialize(OWNER, [DOMAINS[0]], [routing])
    route.use(routing.address)
    assert route.outcome(route.send()).error.name == "ModulesTooDeep"


@pytest.mark.parametrize("module", ["probe", "all"])
def test_a_module_has_its_own_gas(route, module):
    route.use(module)
    job = route.outcome(route.send(probe_body(module=Reaction.WORK)))
    assert job.success
    assert route.there.read.getJob(job.id)[8] == 0, "an attempt with too little gas has counted as a failure"
    assert route.outcome(route.send(probe_body(module=Reaction.BURN_GAS))).error.name == "ModuleOutOfGas"


def test_explore_gives_a_module_its_gas(route):
    route.use("probe")

    def nothing_is_left():
        assert route.network.jobs() == []

    route.network.explore({"alice": [Step("sends", lambda: route.send(probe_body(module=Reaction.WORK)), shard=0)]}, nothing_is_left)


@pytest.mark.parametrize(
    ("metadata", "gas"), [(b"", 50_000), (hyperlane_metadata(0), 50_000), (hyperlane_metadata(90_000), 90_000)], ids=["none", "zero", "own"]
)
def test_the_recipient_gets_the_gas_of_the_metadata(route, metadata, gas):
    assert route.outcome(route.send(probe_body(Reaction.BURN_GAS), metadata)).error == ("JobOutOfGas", (gas,))


def test_a_message_that_is_processed_before_it_arrives_runs_once(route):
    route.network.hold_messages()
    sent = route.send()
    with pytest.raises(Reverted, match="ISM verification failed"):
        route.there.write.process(b"", message_of(sent))
    route.use("trusted")
    route.there.write.process(b"", message_of(sent), sender=TRUSTED_RELAYER)
    route.network.release_messages()
    assert [each.name for each in route.outcome(sent).events if each.name in ("Called", "Process", "JobDone")] == ["JobDone"]
    assert route.there.read.processor(keccak256(message_of(sent))) == TRUSTED_RELAYER


def test_only_the_mailbox_calls_its_inner_functions(route):
    for name, args in (("verifyJob", (b"", OWNER)), ("tryModule", (OWNER, b"", b"")), ("metadataFor", (OWNER, b"", OWNER, 0))):
        with pytest.raises(Reverted, match="NotSelf"):
            route.there.write[name](*args)


def test_claim_moves_the_fees_to_the_pool(route):
    route.outcome(route.send())
    before = route.mailbox.on[0].read.pool()
    route.mailbox.contracts["gas_paymaster"].on[0].write.claim()
    assert route.mailbox.on[0].read.pool() - before == 200_000 * 10**9
