"""Drawn calls have the same effects on the strict endpoint and on the published contracts."""

from random import Random

import pytest

from primitives.dev_accounts import COIN
from shard.contracts.artefacts import signature_hash
from tests.shardnet.adapters.differential.layerzero.deployment import BOB, EIDS, SECOND_APP, abi_of, encoded
from tests.shardnet.adapters.differential.layerzero.message_calls import MessageCalls
from tests.shardnet.adapters.differential.layerzero.setting_calls import SettingCalls
from tests.shardnet.adapters.differential.runner import DrawnCall, Tally, WorldsDiffer, compare
from tests.shardnet.adapters.support import lz_options, padded

pytestmark = [pytest.mark.long, pytest.mark.e2e]

KINDS = [
    *("quote", "send", "execute", "lzReceive", "clear", "skip", "nilify", "burn", "verify", "commitVerification", "alert"),
    *("sendCompose", "lzCompose", "execute a compose call", "withdrawFee", "read a path", "read the endpoint", "read a satellite"),
    *("setDelegate", "setSendLibrary", "setReceiveLibrary", "setReceiveLibraryTimeout", "setConfig"),
]


def run(published, adapter, calls: int) -> Tally:
    for world in (published, adapter):
        world.write(1, BOB, "behave", True, False, 0, to=SECOND_APP)  # A path can be rejected only before its first message has run.
    messages = MessageCalls(published)
    settings = SettingCalls(published, adapter)
    weights = {
        messages.quote: 22,
        messages.send: 36,
        messages.execute: 16,
        messages.receive: 9,
        messages.clear: 5,
        messages.skip: 5,
        messages.nilify: 4,
        messages.burn: 8,
        messages.attest: 4,
        messages.commit: 9,
        messages.alert: 3,
        messages.send_compose: 4,
        messages.compose: 12,
        messages.behave: 3,
        messages.read: 7,
        settings.set_delegate: 3,
        settings.set_send_library: 6,
        settings.set_receive_library: 7,
        settings.set_timeout: 6,
        settings.set_config: 16,
        settings.withdraw: 3,
        settings.read_endpoint: 10,
        settings.read_satellite: 9,
    }

    def draw(random: Random) -> DrawnCall:
        (kind,) = random.choices(list(weights), list(weights.values())) if messages.packets else [messages.send]
        return kind(random)

    return compare(draw, published, adapter, calls=calls)


def error_names(tally: Tally) -> set[str]:
    contracts = ("EndpointV2", "SendUln302", "ReceiveUln302", "BlockedMessageLib", "ExecutorFeeLib", "DVNFeeLib")
    selectors = {reason[:4] for reason in tally.reasons}
    return {
        each["name"] for name in contracts for each in abi_of(name) if each["type"] == "error" and signature_hash(each)[:4] in selectors
    }


def test_a_short_run_agrees(published, adapter):
    kinds = ["quote", "send", "execute", "lzReceive", "setConfig"]
    run(published, adapter, 150).require(1, succeeded=kinds, rejected=kinds)


@pytest.mark.release
def test_2000_calls_agree(published, adapter):
    tally = run(published, adapter, 2_000)
    errors = sorted(error_names(tally))
    print(f"{tally}\n{len(errors)} errors: {', '.join(errors)}")
    tally.require(5, succeeded=KINDS, rejected=KINDS)
    assert len(errors) >= 45


def test_a_path_that_opens_late_agrees(published, adapter):
    """Drawn calls seldom reach this, because a path stays open after its first message."""

    def observe(world):
        world.write(1, BOB, "behave", True, False, 0, to=SECOND_APP)
        seen = [world.send_message(BOB, (EIDS[1], padded(SECOND_APP), b"", lz_options(), False), BOB, COIN), world.execute(world.latest)]
        world.write(1, BOB, "behave", False, False, 0, to=SECOND_APP)
        return [*seen, world.execute(world.latest)]

    sent, closed, opened = observe(published)
    assert (closed.output, opened.is_success) == (encoded("EndpointV2", "LZ_PathNotInitializable"), True)
    assert observe(adapter) == [sent, closed, opened]


@pytest.mark.parametrize("adapter", ["basic"], indirect=True)
def test_the_basic_adapter_differs(published, adapter):
    with pytest.raises(WorldsDiffer, match="differs from the published contracts"):
        run(published, adapter, 150)
