"""`placement apply` sends nothing if Mover would take the deposit and reject the move later. All tests share one `shardnet dev`."""

from collections.abc import Iterator, Sequence
from unittest.mock import Mock

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.contracts import MOVER, MOVER_CONTRACT
from shardnet.apps.placement.apply import REFUSALS, RETRY_SECONDS, ContractMove, _reason
from shardnet.client.rpc import REVERTED_CODE, CallRefused
from shardnet.client.sender import NotCompleted
from shardnet.client.tracker import Step
from tests.shardnet.apps.placement.test_dependencies import OWNED, deploy, put, returning
from tests.shardnet.dev.support import SENDER, Dev, running
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.long

TOKENS = [f"0x{0xC0C0C0 + number:040x}" for number in range(8)]
TOKEN = "600435545f5260205ff3"
"""Returns the slot that its first argument names, so `balanceOf` and `quoteTo` both succeed."""
PLAIN_TOKEN = f"5f3560e01c6370a08231146011575f5ffd5b{returning(1)}"
"""`balanceOf` returns 1, and all else reverts."""


@pytest.fixture(scope="module")
def shared() -> Iterator[Dev]:
    with running("--shards", "3") as dev:
        yield dev


@pytest.fixture
def dev(shared: Dev) -> Iterator[Dev]:
    yield shared
    shared("anvil_reset")


def steps(dev: Dev, group: Sequence[str], assets: Sequence[str] = (), target: int = 1) -> Iterator[Step]:
    return ContractMove(dev.client, TEST_ACCOUNTS[0].key, HANG_TIMEOUT_SECONDS).steps(group, target, assets, finds_tokens=False)


def assert_refused(dev: Dev, group: Sequence[str], assets: Sequence[str], message: str, target: int = 1) -> None:
    heights = dev.heights()
    with pytest.raises(UserError, match=message):
        list(steps(dev, group, assets, target))
    assert dev.heights() == heights


def group_with_balances(dev: Dev, count: int) -> list[str]:
    """Deploy three contracts that together hold `count` balances of `TOKENS`."""
    group = [deploy(dev, OWNED) for _ in range(3)]
    held = [(contract, token) for contract in group for token in TOKENS][:count]
    for token in TOKENS:
        for shard in (0, 1):
            put(dev, token, TOKEN, {int(contract, 16): 1 for contract, asset in held if asset == token}, shard)
    return group


def test_move_of_contracts_holding_more_than_16_token_balances_is_refused(dev: Dev) -> None:
    assert_refused(dev, group_with_balances(dev, 17), TOKENS, "more than 16 token balances.*--only-assets")


def test_move_of_contracts_holding_exactly_16_token_balances_succeeds(dev: Dev) -> None:
    assert list(steps(dev, group_with_balances(dev, 16), TOKENS))[-1].name == "opened"


def test_move_reports_the_token_balance_limit_if_a_17th_balance_arrives_after_the_request(
    dev: Dev, monkeypatch: pytest.MonkeyPatch
) -> None:
    group = group_with_balances(dev, 16)
    move = next(step for step in steps(dev, group, TOKENS) if step.name == "requested").details["id"]
    put(dev, TOKENS[0], TOKEN, {int(group[2], 16): 1})
    pauses: list[float] = []
    # Only a retry advances the clock, so the move times out after the first rejection.
    clock = Mock(sleep=pauses.append, monotonic=lambda: 2 * HANG_TIMEOUT_SECONDS * pauses.count(RETRY_SECONDS))
    monkeypatch.setattr("shardnet.apps.placement.apply.time", clock)
    with pytest.raises(NotCompleted, match="more than 16 token balances"):
        list(ContractMove(dev.client, TEST_ACCOUNTS[0].key, HANG_TIMEOUT_SECONDS).follow(str(move), ""))


@pytest.mark.parametrize(
    ("here", "there"),
    [("", ""), (OWNED, OWNED), (returning(1), ""), (PLAIN_TOKEN, PLAIN_TOKEN.replace(returning(1), returning(0)))],
    ids=["no code", "no token", "not on the target", "not cross-shard"],
)
def test_move_is_refused_if_a_listed_asset_is_not_a_cross_shard_token(dev: Dev, here: str, there: str) -> None:
    put(dev, TOKENS[0], here)
    put(dev, TOKENS[0], there, shard=1)
    assert_refused(dev, [deploy(dev, OWNED)], TOKENS[:1], f"{TOKENS[0]} is not a cross-shard token.*--asset")


def test_nft_collection_is_refused_as_an_asset(dev: Dev) -> None:
    contract = deploy(dev, OWNED)
    for shard in (0, 1):
        put(dev, TOKENS[0], TOKEN, {int(contract, 16): 1, 0x80AC58CD << 224: 1}, shard)
    assert_refused(dev, [contract], TOKENS[:1], "is an NFT collection")


def test_move_is_refused_on_a_shard_without_mover(dev: Dev) -> None:
    contract = deploy(dev, OWNED)
    move = ContractMove(dev.client, TEST_ACCOUNTS[0].key, HANG_TIMEOUT_SECONDS)
    move._view = lambda *_: []  # what a call to an address without code returns
    with pytest.raises(UserError, match="rules do not support moving contracts"):
        list(move.steps([contract], 1, [], finds_tokens=False))


def test_move_ignores_a_token_missing_on_the_target_shard_if_the_contract_holds_none(dev: Dev) -> None:
    put(dev, TOKENS[0], TOKEN)
    assert list(steps(dev, [deploy(dev, OWNED)], TOKENS[:1]))[-1].name == "opened"


@pytest.mark.parametrize("shard", [0, 1])
def test_move_is_refused_if_the_signer_has_an_eip_7702_delegation(dev: Dev, shard: int) -> None:
    contract = deploy(dev, OWNED)
    put(dev, SENDER, "ef0100" + TOKENS[0][2:], shard=shard)
    assert_refused(dev, [contract], [], "EIP-7702")


def test_contract_cannot_return_to_its_original_shard_via_a_third_shard(dev: Dev) -> None:
    contract = deploy(dev, OWNED)
    rest = dev("eth_call", {"to": "0x" + MOVER.hex(), "data": "0x" + MOVER_CONTRACT.encode_call("rest").hex()})
    for target in (1, 2):
        list(steps(dev, [contract], target=target))
        dev("anvil_mine", hex(int(rest, 16)), shard=target)
    assert_refused(dev, [contract], [], f"{contract} can return to shard 0 only via shard 1", target=0)
    assert list(steps(dev, [contract]))[-1].name == "opened"


def test_every_revert_error_of_the_mover_contract_has_a_readable_message() -> None:
    errors = [entry for entry in MOVER_CONTRACT.abi if entry["type"] == "error"]
    signatures = {entry["name"]: f"{entry['name']}({','.join(one['type'] for one in entry['inputs'])})" for entry in errors}
    # `leave` passes on these errors of Outbox.
    signatures |= {"ChannelClosed": "ChannelClosed(uint32)", "OutboxFull": "OutboxFull()"}
    assert set(REFUSALS) == set(signatures)
    for name, signature in signatures.items():
        assert _reason(CallRefused("eth_call", REVERTED_CODE, "", "0x" + keccak256(signature.encode())[:4].hex())) == REFUSALS[name]
