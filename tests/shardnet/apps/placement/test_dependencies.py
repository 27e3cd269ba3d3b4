"""`placement apply` takes along the code that a contract delegates to, or refuses. All tests share one `shardnet dev`."""

import json
from collections.abc import Iterator
from contextlib import closing
from itertools import islice

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import UserError
from shard.placement import delegation
from shard.placement.delegation import BEACON_SLOT, IMPLEMENTATION_SLOTS, Origin, Slot, delegation_targets
from shardnet.apps.placement.apply import ContractMove
from shardnet.apps.placement.dependencies import Dependencies
from shardnet.client.rpc import PRUNED_CODE, CallRefused, Client
from shardnet.client.tracker import Step
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import SENDER, Dev, running
from tests.waiting import HANG_TIMEOUT_SECONDS

PROXY, LOGIC, LIBRARY, BEACON, OTHER = ("0x" + digits * 20 for digits in ("a1", "a2", "a3", "a4", "a5"))
OWNED = "5f3560e01c638da5cb5b146011575f5ffd5b5f545f5260205ff3"
"""`owner()` returns slot 0, and all else reverts."""
THROUGH_MEMORY = "5f525f51"


def delegating(target: str) -> str:
    """Return code that delegates to the address which the code `target` pushes."""
    return f"5f5f5f5f{target}5af400"


def clone(address: str) -> str:
    return f"363d3d373d3d3d363d73{address[2:]}5af43d82803e903d91602b57fd5bf3"


def returning(*words: int) -> str:
    return "".join(f"7f{word:064x}60{32 * place:02x}52" for place, word in enumerate(words)) + f"60{32 * len(words):02x}5ff3"


@pytest.fixture(scope="module")
def shared() -> Iterator[Dev]:
    with running() as dev:
        yield dev


@pytest.fixture
def dev(shared: Dev) -> Iterator[Dev]:
    put(shared, LOGIC, OWNED)
    yield shared
    shared("anvil_reset")


def put(dev: Dev, address: str, code: str, storage: dict[int, int] | None = None, shard: int = 0) -> None:
    dev("anvil_setCode", address, "0x" + code, shard=shard)
    for slot, word in (storage or {}).items():
        dev("anvil_setStorageAt", address, f"0x{slot:064x}", f"0x{word:064x}", shard=shard)


def missing(dev: Dev, *group: str) -> set[str]:
    return set(Dependencies(dev.client, group or [PROXY], 1).missing())


_LOGIC = int(LOGIC, 16)
_LOUPE = f"36600414601357{delegating('5f355f2054')}5b{returning(32, 1, _LOGIC)}"
PROXIES = {
    "EIP-1167": (clone(LOGIC), {}),
    "EIP-1967": (delegating(f"7f{IMPLEMENTATION_SLOTS[0]:064x}54"), {IMPLEMENTATION_SLOTS[0]: _LOGIC}),
    "EIP-1822 through memory": (delegating(f"7f{IMPLEMENTATION_SLOTS[1]:064x}54{THROUGH_MEMORY}"), {IMPLEMENTATION_SLOTS[1]: _LOGIC}),
    "slot 0": (delegating("5f54"), {0: _LOGIC}),
    "packed slot": (delegating(f"61010060075404{'73' + 'ff' * 20}16"), {7: _LOGIC << 8 | 1}),
    "immutable": (delegating(f"7f{_LOGIC:064x}"), {}),
    "diamond": (_LOUPE, {}),
}


@pytest.mark.parametrize("kind", PROXIES)
def test_proxy_must_move_together_with_its_implementation_and_library(dev: Dev, kind: str) -> None:
    put(dev, LIBRARY, "00")
    put(dev, LOGIC, delegating(f"73{LIBRARY[2:]}"))
    put(dev, PROXY, *PROXIES[kind])
    assert missing(dev) == {LOGIC, LIBRARY}
    with pytest.raises(UserError, match=f"other contracts on shard 0 delegate to {LOGIC}"):
        missing(dev, LOGIC, LIBRARY)
    put(dev, OTHER, *PROXIES[kind])
    with pytest.raises(UserError, match=f"{LOGIC}.*other contracts on shard 0 use it too"):
        missing(dev)
    assert missing(dev, PROXY, OTHER) == {LOGIC, LIBRARY}


def test_proxy_needs_an_identical_beacon_contract_on_the_target_shard(dev: Dev) -> None:
    beacon = "5f545f5260205ff3"
    put(dev, BEACON, beacon, {0: _LOGIC})
    put(dev, PROXY, delegating("5f51"), {BEACON_SLOT: int(BEACON, 16)})
    assert missing(dev) == {BEACON, LOGIC}
    put(dev, LOGIC, OWNED, shard=1)
    put(dev, BEACON, beacon, {0: 7}, shard=1)
    with pytest.raises(UserError, match=f"{BEACON}, which is different on shard 1: make {PROXY} use a contract"):
        missing(dev)
    put(dev, BEACON, beacon, {0: _LOGIC}, shard=1)
    assert missing(dev) == set()


def test_implementation_behind_another_contract_moves_only_if_listed_explicitly(dev: Dev) -> None:
    put(dev, PROXY, clone(LOGIC))
    put(dev, OTHER, "5f5400", {0: _LOGIC})
    with pytest.raises(UserError, match="use it too"):
        missing(dev)
    assert missing(dev, PROXY, LOGIC) == set()


def test_search_for_other_proxies_reads_all_pages_of_results(dev: Dev) -> None:
    for number in range(3):
        put(dev, f"0x{0xB0B0B0 + number:040x}", "00" * 120_000)
    assert dev("shard_findUsers", [LOGIC])["next"] is not None
    for user in (OTHER, BEACON, LIBRARY):
        put(dev, user, clone(LOGIC))
        with pytest.raises(UserError, match="delegate to"):
            missing(dev, LOGIC)
        put(dev, user, "00")


@pytest.mark.parametrize("target", ["5f35", "5f51", "5f5f2054"], ids=["call data", "memory", "mapping"])
def test_move_is_refused_if_a_delegatecall_target_cannot_be_determined(dev: Dev, target: str) -> None:
    put(dev, PROXY, clone(LIBRARY))
    put(dev, LIBRARY, delegating(target))
    for contract in (PROXY, LIBRARY):
        with pytest.raises(UserError, match=f"{contract} uses DELEGATECALL with a target that cannot be determined"):
            missing(dev, contract)


def test_proxy_move_is_refused_if_its_implementation_has_an_unresolvable_delegatecall_target(dev: Dev) -> None:
    put(dev, PROXY, *PROXIES["EIP-1967"])
    put(dev, LOGIC, delegating("5f5f2054"))
    with pytest.raises(UserError, match="cannot be determined"):
        missing(dev)
    put(dev, LOGIC, "6352d1902d" + delegating("5f5f2054"))  # has the selector of UUPS
    with pytest.raises(UserError, match="cannot be determined"):
        missing(dev)


def test_delegatecall_target_of_an_upgrade_is_traced_through_try_catch(dev: Dev) -> None:
    """As solc compiles it: a successful call leaves its result and a 1, a failed one only a 0."""
    attempt = "5f515f35" + "5f5f5f5f305afa" + "8015601557" + "505f516001" + "5b601c57" + "5f5ffd"
    put(dev, PROXY, *PROXIES["EIP-1967"])
    put(dev, LOGIC, attempt + "5b50" + delegating("84"))
    assert delegation_targets(bytes.fromhex(attempt + "5b50" + delegating("84"))) == {Origin.INPUT}
    assert missing(dev) == {LOGIC}


def test_proxy_search_returns_a_partial_page_when_code_analysis_is_slow(dev: Dev, monkeypatch: pytest.MonkeyPatch) -> None:
    endless = f"5b7f{'f3' * 32}{'800a' * 20}365f57{delegating('5f')}"
    put(dev, OTHER, endless.replace("f3" * 32, "00" * 32))
    assert dev("shard_findUsers", [LOGIC])["next"] is not None
    powers = []
    monkeypatch.setitem(delegation._FOLDED, 0x0A, lambda base, _: powers.append(base) or base)
    assert Origin.UNKNOWN in delegation_targets(bytes.fromhex(endless))
    assert len(powers) < 2000


def test_self_delegatecall_and_delegatecall_bytes_in_data_are_not_reported_as_dependencies(dev: Dev) -> None:
    for code in (delegating("30"), "60f400fef4"):
        put(dev, PROXY, code)
        assert missing(dev) == set()


def deploy(dev: Dev, runtime: str, constructor: str = "335f55") -> str:
    creation = f"{constructor}60{len(runtime) // 2:02x}8060{len(constructor) // 2 + 9:02x}5f395ff3{runtime}"
    return dev("eth_getTransactionReceipt", dev.send(b"", 0, bytes.fromhex(creation)))["contractAddress"]


def apply(dev: Dev, contract: str) -> int:
    options = ("--from", "0", "--epochs", "0", "--timeout", HANG_TIMEOUT_SECONDS, "--rpc", dev.url)
    return run("placement", "apply", "--move", f"{contract}=1", *options)


def test_moving_a_proxy_sends_no_transaction_if_its_implementation_cannot_be_moved(dev: Dev, capsys: pytest.CaptureFixture[str]) -> None:
    logic = deploy(dev, OWNED, constructor="")
    proxy, heights = deploy(dev, clone(logic)), dev.heights()
    assert apply(dev, proxy) != 0
    assert f"{proxy} needs the code of {logic}, which cannot move with it (the --from account is not permitted" in capsys.readouterr().err
    assert dev.heights() == heights


def test_contract_from_create2_gets_the_advice_that_no_key_helps(dev: Dev, capsys: pytest.CaptureFixture[str]) -> None:
    deployer = "0x4e59b44847b379578588920ca78fbf26c0b4956c"
    salt_and_creation = "0x" + "00" * 32 + "60015ff3"
    call = {"from": SENDER, "to": deployer, "data": salt_and_creation}
    contract = dev("eth_call", call)
    dev("eth_sendTransaction", call)
    assert apply(dev, contract) != 0
    assert "no key helps, so see shardnet's docs/reference/contract-moves.md#factories-and-create2" in capsys.readouterr().err


class WithoutHistory(Client):
    """A client of a node that has pruned the creation of every contract, and refuses searches for logs."""

    def batch(self, calls, *arguments, **options):
        if calls[0][0] == "eth_getLogs":
            raise CallRefused("eth_getLogs", PRUNED_CODE, "pruned history unavailable")
        return super().batch(calls, *arguments, **options)

    def call(self, method, *arguments):
        result = super().call(method, *arguments)
        for invitation in result["invitations"] if method == "shard_buildMove" else ():
            invitation["transaction"] = None
        return result


def test_contract_move_starts_and_resumes_on_a_pruned_node(dev: Dev) -> None:
    dev.send()
    contract = deploy(dev, OWNED)
    with closing(WithoutHistory(dev.url)) as client:

        def steps(account: int) -> Iterator[Step]:
            return ContractMove(client, TEST_ACCOUNTS[account].key, 120).steps([contract], 1, [])

        with pytest.raises(UserError, match="pass the key that deployed it with --from"):
            next(steps(1))
        invited, requested = islice(steps(0), 2)
        assert (invited.name, requested.name) == ("invited", "requested")
        assert next(steps(0)) == requested


@pytest.mark.long
def test_a_proxy_works_after_its_move(dev: Dev) -> None:
    proxy = deploy(dev, clone(deploy(dev, OWNED)))
    assert apply(dev, proxy) == 0
    assert int(dev("eth_call", {"to": proxy, "data": "0x8da5cb5b"}, shard=1), 16) == int(SENDER, 16)


@pytest.mark.long
def test_code_analysis_finds_the_delegatecall_targets_of_the_safe_wallet_contracts() -> None:
    folder = PACKAGES / "@safe-global/safe-contracts/build/artifacts/contracts"
    files = folder / "proxies/SafeProxy.sol/SafeProxy.json", folder / "Safe.sol/Safe.json"
    require_installed("Safe", *files)
    found = [delegation_targets(bytes.fromhex(json.loads(file.read_text())["deployedBytecode"][2:])) for file in files]
    assert found == [{Slot(0)}, {Origin.INPUT}]
