"""Drawn calls allow no difference, but avoid those in the manual's table. Each row has a case here that shows it on both sides."""

import re
from pathlib import Path

import pytest
from eth_abi import encode

from primitives.dev_accounts import COIN
from shard.contracts.artefacts import abi_type, signature_hash
from shardnet.client.abis.adapters import kit_contract
from tests.shardnet.adapters.applications import built_project
from tests.shardnet.adapters.differential.layerzero import deployment as at
from tests.shardnet.adapters.differential.layerzero.deployment import EIDS, abi_of, logged
from tests.shardnet.adapters.differential.layerzero.worlds import NEW_ACCOUNT, AdapterWorld
from tests.shardnet.adapters.differential.world import calldata
from tests.shardnet.adapters.support import NOBODY, lz_options, padded

PAGE = Path(__file__).parents[5] / "docs/reference/adapters.md"
ADMINISTRATION = {
    *("owner", "transferOwnership", "renounceOwnership", "OwnershipTransferred", "recoverToken", "setLzToken", "LzTokenSet"),
    *("registerLibrary", "setDefaultSendLibrary", "setDefaultReceiveLibrary", "setDefaultReceiveLibraryTimeout"),
    *("LibraryRegistered", "DefaultSendLibrarySet", "DefaultReceiveLibrarySet", "DefaultReceiveLibraryTimeoutSet"),
}


def params(message=b"", **options):
    return (EIDS[1], padded(at.APP), message, lz_options(**options), False)


def sent(world, message=b"", **options):
    assert world.send_message(at.ALICE, params(message, **options), at.ALICE, COIN).is_success
    return world.latest


def set_executor(world, size, executor, library=at.SEND_LIBRARY):
    setting = (EIDS[1], 1, encode(["uint32", "address"], [size, executor]))
    assert world.write(0, at.ALICE, "setConfig", at.ALICE, library, [setting]).is_success


def runs_with_little_gas(world):
    return world.execute(sent(world, gas=30_000)).is_success


def accepts_the_largest_and_one_more(world):
    set_executor(world, 20_000, NOBODY)

    def accepts(extra):
        sends = [params(bytes(16_384 + extra)), params(gas=10**7 + extra), params(composes=[(0, 10**7 + extra, 0)])]
        sends += [params(drops=[(at.BOB, 1)] * (8 + extra)), params(composes=[(index, 1, 0) for index in range(8 + extra)])]
        outcomes = [
            world.call(0, at.ENDPOINT, at.encoded("EndpointV2", "send", each, at.BOB), sender=at.ALICE, value=COIN) for each in sends
        ]
        outcomes.append(world.read(1, "sendCompose", at.APP, bytes(32), 0, bytes(17_408 + extra)))
        return {each.is_success for each in outcomes}

    return [accepts(0), accepts(1)]


def commits_again_without_votes(world):
    packet = sent(world)
    return world.read(1, "commitVerification", packet.header, packet.hash, to=at.RECEIVE_LIBRARY).is_success


def stays_verified_after_a_failed_retry(world):
    world.write(1, at.BOB, "behave", True, False, 0, to=at.APP)
    packet = sent(world, b"revert")
    world.write(1, at.BOB, "behave", False, False, 0, to=at.APP)
    if not isinstance(world, AdapterWorld):
        world.commit(packet)
    assert world.execute(packet).output == calldata("Refused(bytes)", b"revert")
    return world.number(1, "inboundNonce", *packet.path) == 1


def logs_an_alert(world):
    logs = world.execute(sent(world, b"revert")).receipt["logs"]
    return bool(logged([(log["address"], *log["topics"], log["data"]) for log in logs], "EndpointV2", "LzReceiveAlert"))


def quote_of_a_missing_executor(world):
    set_executor(world, 0, NEW_ACCOUNT)
    return world.read(0, "quote", params(), at.ALICE).output


def second_library_is_listed_and_separate(world):
    if isinstance(world, AdapterWorld):
        library = NEW_ACCOUNT
        world.network.adapter("layerzero", address=at.ENDPOINT, ids=EIDS, strict=True, contracts={"send_library": [library]})
    else:
        created = world.network.create(at.artifact("SendUln302"), [at.ENDPOINT, 0, 0], shard=0)
        created.write.setDefaultUlnConfigs([(EIDS[1], (1, 1, 0, 0, [at.VERIFIER], []))])
        library = created.address
        world.write(0, at.OPERATOR, "registerLibrary", library)
    set_executor(world, 5, NOBODY, library)
    return (
        padded(library) in world.read(0, "getRegisteredLibraries").output,
        world.read(0, "quote", params(bytes(6)), at.ALICE).is_success,
    )


def library_has_fees_and_endpoint_rejects_coins(world):
    sent(world)
    return (world.network.shards[0].balance(at.SEND_LIBRARY) > 0, not world.call(0, at.ENDPOINT, b"", value=1).is_success)


def has_owners(world):
    return {world.read(0, "owner", to=each).is_success for each in (at.ENDPOINT, at.SEND_LIBRARY, at.RECEIVE_LIBRARY)}


DIFFERENCES = {
    "gas": (runs_with_little_gas, False, True),
    "limits": (accepts_the_largest_and_one_more, [{True}, {True}], [{True}, {False}]),
    "votes of DVNs": (commits_again_without_votes, False, True),
    "late verification": (stays_verified_after_a_failed_retry, True, False),
    "failed calls": (logs_an_alert, True, False),
    "workers without code": (quote_of_a_missing_executor, b"", calldata("WorkerNotPlaced(address)", NEW_ACCOUNT)),
    "placed libraries": (second_library_is_listed_and_separate, (True, True), (False, False)),
    "balances": (library_has_fees_and_endpoint_rejects_coins, (True, True), (False, False)),
    "administration": (has_owners, {True}, {False}),
}
"""Each row's case, with its result on the published contracts and on the adapter."""


def test_the_guide_lists_exactly_these_differences():
    section = PAGE.read_text().partition("# Differences from LayerZero\n")[2].partition("\n#")[0]
    assert re.findall(r"(?m)^\| (.+?) \|", section) == ["topic", *DIFFERENCES]


@pytest.mark.long
@pytest.mark.e2e
def test_each_listed_difference_exists(published, adapter):
    for topic, (case, *expected) in DIFFERENCES.items():
        with published.undone(), adapter.undone():
            assert [case(published), case(adapter)] == expected, topic


@pytest.mark.long
def test_the_endpoint_lacks_only_the_owners_functions_and_events():
    def shapes(abi):
        return {
            (
                entry["name"],
                signature_hash(entry),
                tuple(map(abi_type, entry.get("outputs", ()))),
                entry.get("stateMutability") == "payable",
            )
            for entry in abi
            if entry["type"] in ("function", "event")
        }

    built_project()
    assert {name for name, *_ in shapes(abi_of("EndpointV2")) - shapes(kit_contract("StrictLayerZeroEndpoint").abi)} == ADMINISTRATION
