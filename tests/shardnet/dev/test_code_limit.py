"""`--code-size-limit` and `--disable-code-size-limit`."""

from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from primitives.blocks import TRANSACTION_BYTES_MAX
from primitives.forks import FORKS
from primitives.support.code_size import CODE_SIZE_ADVICE, CODE_SIZE_LIMIT_MAX
from shard.contracts.artefacts import DEPLOYER
from shard.operations import FREE_CODE_BYTES_MAX
from shardnet.client.rpc import CallRefused, Client
from shardnet.testing import Reverted, connect
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.real_anvil import running_real_anvil
from tests.shardnet.dev.support import SENDER, Dev, running, running_anvil
from tests.shardnet.testing.artifacts import write_artifact
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.long

LIMIT = 70_000
"""More than any hard fork allows."""
FACTORY = "0x" + "fa" * 20
CREATING = "0x5f355f5ff060205ff3"
"""Code that runs CREATE on as many zero bytes as its argument says."""


def returning(size: int, padded_to: int = 0) -> str:
    """Return init code for a contract of `size` zero bytes."""
    return "0x" + f"62{size:06x}5ff3".ljust(2 * padded_to, "0")


def installing(code: bytes) -> str:
    return f"0x62{len(code):06x}80600b5f395ff3{code.hex()}"


def created(dev: Dev, init_code: str) -> str:
    return dev("eth_sendTransactionSync", {"from": SENDER, "data": init_code})["contractAddress"]


@pytest.fixture(scope="module")
def raised() -> Iterator[Dev]:
    with running("--code-size-limit", str(LIMIT)) as dev:
        yield dev


def test_highest_limit_fits_a_transaction_and_a_dump() -> None:
    assert CODE_SIZE_LIMIT_MAX == FREE_CODE_BYTES_MAX < TRANSACTION_BYTES_MAX
    # The commands derive the limit of init code in this way.
    assert all(fork.prices.init_code_bytes_max == 2 * fork.prices.code_bytes_max for fork in FORKS)


def outcomes(url: str, limit: int) -> list[object]:
    """Return the gas, or the error's code, of creations at and above a limit."""
    calls = [{"data": returning(*sizes)} for sizes in ((limit,), (limit + 1,), (1, 2 * limit), (1, 2 * limit + 1))]
    calls += [{"to": DEPLOYER, "data": "0x" + "00" * 32 + returning(size)[2:]} for size in (limit, limit + 1)]
    calls += [{"to": FACTORY, "data": f"0x{size:064x}"} for size in (2 * limit, 2 * limit + 1)]
    seen: list[object] = []
    with closing(Client(url, timeout=HANG_TIMEOUT_SECONDS)) as client:
        client.call("anvil_setCode", FACTORY, CREATING)
        for call in calls:
            for method in ("eth_call", "eth_sendTransactionSync"):
                try:
                    result = client.call(method, call | {"from": SENDER, "gas": hex(10**7)})
                    seen.append(len(result) if method == "eth_call" else (result["status"], result["gasUsed"]))
                except CallRefused as error:
                    seen.append(error.code)
    return seen


@pytest.mark.parametrize(("limit", "hardfork"), [(100, "osaka"), (30_000, "prague")])
def test_limits_equal_anvils(limit: int, hardfork: str) -> None:
    flags = ("--code-size-limit", str(limit), "--hardfork", hardfork)
    with running_real_anvil(*flags) as theirs, running_anvil(*flags) as ours:
        assert outcomes(ours, limit) == outcomes(theirs, limit)


def test_simulations_and_both_engines_traces_follow_the_limit(raised: Dev) -> None:
    for size, fits in ((LIMIT, True), (LIMIT + 1, False)):
        call = {"from": SENDER, "data": returning(size), "gas": hex(20_000_000)}
        assert raised("debug_traceCall", call, "latest", {})["failed"] != fits
        assert ("error" in raised("debug_traceCall", call, "latest", {"tracer": "callTracer"})) != fits
        assert raised("eth_simulateV1", {"blockStateCalls": [{"calls": [call]}]})[0]["calls"][0]["status"] == hex(fits)
        assert raised("debug_traceTransaction", raised("eth_sendTransaction", call))["failed"] != fits


@pytest.mark.parametrize("hardfork", ["osaka", "amsterdam"])
def test_largest_contract_is_deployed_and_runs(hardfork: str) -> None:
    ending = bytes.fromhex("5b385f5260205ff3")  # returns CODESIZE
    start = CODE_SIZE_LIMIT_MAX - len(ending)
    code = bytes.fromhex(f"62{start:06x}56").ljust(start, b"\xfe") + ending
    with running("--disable-code-size-limit", "--hardfork", hardfork, "--disable-block-gas-limit") as dev:
        assert int(dev("eth_call", {"to": created(dev, installing(code))}), 16) == CODE_SIZE_LIMIT_MAX
        assert dev("eth_config")["current"]["precompiles"]
        with pytest.raises(CallRefused, match="max code size exceeded"):
            dev("eth_call", {"data": returning(CODE_SIZE_LIMIT_MAX + 1)})


@pytest.mark.parametrize(
    ("call", "released_text"),
    [
        ({"data": returning(24_577)}, "max code size exceeded"),
        ({"data": returning(1, 49_153)}, "max initcode size exceeded: code size 49153, limit 49152"),
        ({"to": DEPLOYER, "data": "0x" + "00" * 32 + returning(24_577)[2:]}, "execution reverted"),
    ],
    ids=["code", "init code", "factory"],
)
@pytest.mark.parametrize("agent", ["viem", "hardhat 2.26.0", "hardhat 3.0.0"])
def test_error_for_a_large_contract_keeps_its_message_and_names_the_flags(
    dev: Dev, call: dict[str, str], released_text: str, agent: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(dev.client.headers, "User-Agent", agent)
    for method in ("eth_call", "eth_estimateGas", "eth_sendTransaction"):
        with pytest.raises(CallRefused) as caught:
            dev(method, call | {"from": SENDER})
        assert caught.value.message == released_text
        assert caught.value.is_revert == ("limit" not in released_text)
        assert str(caught.value).endswith(CODE_SIZE_ADVICE)


def test_log_and_testing_library_name_the_flags(capfd: pytest.CaptureFixture[str]) -> None:
    with running() as dev, connect(dev.url) as network:
        for _ in range(2):
            with pytest.raises(Reverted) as caught:
                network.shards[0].call(DEPLOYER, bytes(32) + bytes.fromhex(returning(24_577)[2:]))
    assert caught.value.reason == "execution reverted"
    assert caught.value.__notes__ == [f"max code size exceeded in an inner creation: {CODE_SIZE_ADVICE}"]
    assert capfd.readouterr().err.count(CODE_SIZE_ADVICE) == 1


def test_deploy_command_follows_the_limit(raised: Dev, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for size, exit_code in ((LIMIT, 0), (LIMIT + 1, 1)):
        path = write_artifact(tmp_path, "Large", installing(bytes(size))[2:], deployed="00" * size)
        assert run("deploy", path, "--rpc", raised.url) == exit_code
    error = capsys.readouterr().err
    assert "over the limit of 70,000" in error
    assert CODE_SIZE_ADVICE in error


def test_large_contract_moves_to_another_shard(raised: Dev) -> None:
    address = created(raised, installing(bytes.fromhex("60015f5260205ff3").ljust(LIMIT, b"\0")))  # permits every move
    assert run("placement", "apply", "--move", f"{address}=1", "--from", "0", "--epochs", "0", "--timeout", "120", "--rpc", raised.url) == 0
    assert int(raised("eth_call", {"from": SENDER, "to": address}, shard=1), 16) == 1


def test_state_file_keeps_the_limit_and_refuses_another(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    resized = tmp_path / "resized"
    plain = tmp_path / "plain"
    for flags in (("--code-size-limit", "30000"), ()):
        with running("--state", str(resized), *flags) as dev:
            assert len(dev("eth_getCode", created(dev, returning(30_000)), "latest")) == 2 + 2 * 30_000
    with running("--state", str(plain), "--code-size-limit", "24576"):
        pass
    for path, limit in ((resized, 24_576), (resized, 40_000), (plain, 30_000)):
        assert run("dev", "--port", "0", "--state", path, "--code-size-limit", limit) == 2
        assert "leave --code-size-limit out" in capsys.readouterr().err
