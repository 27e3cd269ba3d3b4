"""The kit as users get it: packed by npm, unpacked into the ticket shop beside the contracts of project/, and compiled once."""

import json
import os
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Any

import pytest

from primitives.dev_accounts import COIN
from primitives.errors import UserError
from primitives.receipts import alias_of
from primitives.rules import BLOCK_RULES, NEWEST
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.contracts.artefacts import Artefact, abi_type, artefact
from shardnet.client.abis import load_abis
from shardnet.client.abis.freshness import find_staleness
from shardnet.client.rpc import CallRefused
from shardnet.testing import Reverted, connect, read_artifact, start_network
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.client.test_decoding import clone_of, creation, forwarding, returning
from tests.shardnet.dev.output.support import Dev, running_dev
from tests.shardnet.dev.support import wait_until
from tests.shardnet.kit.cases import ALICE, BOB, IDENTITY, cases, drawn_failures
from tests.shardnet.kit.runs import forge_input, forge_run, network_run
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]

SHOP = ROOT / "docs" / "examples" / "tickets"
PROTOCOL_ONLY = {
    "outbox": {"tell", "carry", "pause", "result", "close", "fail", "refund", "begin", "end"},
    "inbox": {"advance"},
    "staking": {"settleOrder"},
    "mover": {"arrive", "refuse"},
}
GAS_ERROR = 100
"""In forge, Inbox reads the current message from another slot, at a slightly lower cost."""
GAS_ERRORS = {
    "out of gas": 2300,  # The relay withholds the stipend of a call with value.
    "reverted sends": 2500,  # It charges for an account once, although a revert makes it cold again.
    "a callback lacks the gas for cold storage": 400,  # The caller keeps a 64th of its gas when an inner call runs out.
    "a callback lacks the gas for a cold account": 400,
}
MISUSES = {
    "lostLog": "use takeLogs",
    "unknownShard": "no such shard",
    "unknownRules": "version 3, 4 or 5",
    "tooManyMessages": "1 to 4096 messages",
    "secondStart": "call it once",
    "externalCall": "not through an external call",
    "constructor": "Odd(1)",
    "silentCreation": "the constructor failed without a reason",
    "lostOwner": "to the deployer contract",
    "lostSupply": "to the deployer contract",
    "noSupply": "the supply must be more than 0",
    "longSymbol": "the symbol is longer than 8 bytes",
    "wrongShard": "Revert",
    "assertion": "0 != 1",
    "selectInAConstructor": "cannot select a shard in its constructor",
    "failNothing": "no message is pending: send one",
    "failEmptyChannel": "no message is pending from this source",
    "failTransfer": "a transfer or refund cannot fail",
    "failRefund": "a transfer or refund cannot fail",
    "failWithoutCode": "the recipient has no code",
}


def run(folder: Path, *command: str | Path, check: bool = True, **variables: str) -> str:
    path = os.pathsep.join([str(PACKAGES / ".bin"), str(Path(sys.executable).parent), os.environ["PATH"]])
    environment = os.environ | {"PATH": path, "FOUNDRY_OFFLINE": "true", "npm_config_update_notifier": "false"} | variables
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
    assert done.returncode == 0 or not check, done.stdout + done.stderr
    print(done.stderr)
    return done.stdout


def assert_viem_tests_pass(project: Path, **variables: str) -> None:
    tests = ("test/kit.test.js", "test/tickets.test.js")
    assert "# pass 16\n" in run(project, "node", "--test", "--test-reporter=tap", *tests, **variables)


def forge_test(project: Path, *options: str, **variables: str) -> dict[str, Any]:
    suites = json.loads(run(project, "forge", "test", "--json", "-vv", "--fuzz-runs", "8", *options, check=False, **variables))
    return {name.split("(")[0]: result for suite in suites.values() for name, result in suite["test_results"].items()}


def compiled(project: Path, name: str) -> dict[str, Any]:
    return json.loads((project / "out" / f"{name}.sol" / f"{name}.json").read_text())


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    require_installed("forge", *(PACKAGES / name for name in (".bin/forge", "solc", "viem")))
    folder = tmp_path_factory.mktemp("kit")
    shutil.copytree(SHOP, folder, dirs_exist_ok=True, ignore=shutil.ignore_patterns("node_modules", "out", "cache"))
    shutil.copytree(Path(__file__).parent / "project", folder, dirs_exist_ok=True)
    tarball = run(folder, "npm", "pack", "--offline", "--silent", ROOT / "shardnet" / "kit").strip()
    (folder / "node_modules" / "shardnet-kit").mkdir(parents=True)
    run(folder, "tar", "-xf", tarball, "-C", "node_modules/shardnet-kit", "--strip-components", "1")
    for name in ("solc", "viem"):
        (folder / "node_modules" / name).symlink_to(PACKAGES / name)
    # npm's wrapper of forge always exits with 0.
    output = run(folder, "forge", "build", FOUNDRY_LINT_LINT_ON_BUILD="false")
    assert "Compiler run successful" in output
    assert re.findall(r"--> \S*/(\w+)\.sol", output) == ["IMover", "IStaking"], output  # solc warns of their function `leave`.
    return folder


def _shapes(abi: Any, without: set[str]) -> set[tuple[object, ...]]:
    """Return the entries of an ABI without their parameter names."""
    return {
        (
            entry["type"],
            entry["name"],
            entry.get("stateMutability"),
            *(tuple((abi_type(each), each.get("indexed", False)) for each in entry.get(part, ())) for part in ("inputs", "outputs")),
        )
        for entry in abi
        if entry["name"] not in without
    }


def test_kit_interfaces_match_the_system_contract_abis(project: Path) -> None:
    script = 'import * as kit from "shardnet-kit/actions"; console.log(JSON.stringify({ outbox: kit.outboxAbi, inbox: kit.inboxAbi }))'
    exported = json.loads(run(project, "node", "--input-type=module", "-e", script))
    for name, protocol_only in PROTOCOL_ONLY.items():
        real = _shapes(artefact(name).abi, protocol_only)
        assert _shapes(compiled(project, f"I{name.title()}")["abi"], set()) == real
        assert name not in exported or _shapes(exported[name], set()) == real


def test_kit_interfaces_match_the_standard_tokens(project: Path) -> None:
    internal = {"receiveFrom", "onCrossShardResult", "crosschainMint", "crosschainBurn"}
    for name in ("token", "nft"):
        real = _shapes([entry for entry in artefact(name).abi if entry["type"] != "constructor"], internal)
        assert _shapes(compiled(project, f"IShard{name.title()}")["abi"], set()) == real


def test_a_contract_sends_the_standard_tokens_in_forge(project: Path) -> None:
    results = forge_test(project, "--match-contract", "Tokens").values()
    assert [result["reason"] or result["status"] for result in results] == ["Success"] * 6


def test_forge_size_check_skips_a_helper_without_a_mark(project: Path) -> None:
    sizes = json.loads(run(project, "forge", "build", "--sizes", "--json", check=False, FOUNDRY_LINT_LINT_ON_BUILD="false"))
    assert "Probe" in sizes
    assert [name for name, size in sizes.items() if min(size["runtime_margin"], size["init_margin"]) < 0] == []


def test_forge_trace_names_a_standard_token_by_its_symbol(project: Path) -> None:
    trace = run(project, "forge", "test", "--match-contract", "Tokens", "-vvvv")
    assert set(re.findall(r"(\w+)::sendTo", trace)) == {"GLD", "STN"}
    assert "VM::label" not in trace


@pytest.mark.release
def test_a_contract_sends_the_standard_tokens_in_viem(project: Path) -> None:
    assert "# pass 7\n" in run(project, "node", "--test", "--test-reporter=tap", "test/tokens.test.js")


def test_contracts_at_one_address_keep_their_abis_in_viem(project: Path) -> None:
    assert "# pass 1\n" in run(project, "node", "--test", "--test-reporter=tap", "test/namesakes.test.js")


def test_stored_ticket_shop_artifact_is_up_to_date(project: Path) -> None:
    fresh = compiled(project, "Tickets")
    wanted = project / "Tickets.json"
    codes = {name: {"object": fresh[name]["object"]} for name in ("bytecode", "deployedBytecode")}
    wanted.write_text(json.dumps({"abi": fresh["abi"]} | codes, indent=2) + "\n")
    assert (SHOP / "Tickets.json").read_text() == wanted.read_text(), f"copy {wanted} to {SHOP}"


@pytest.mark.parametrize("options", [(), ("--isolate", "--no-match-test", "notIsolated")], ids=["plain", "isolated"])
def test_kit_forge_tests_pass(project: Path, options: tuple[str, ...]) -> None:
    results = forge_test(project, "--no-match-contract", "Cases|Fuzzed", *options)
    failures = {name.removeprefix("test_misuse_"): result["reason"] for name, result in results.items() if result["status"] != "Success"}
    assert failures.keys() == MISUSES.keys(), failures
    assert all(MISUSES[name] in reason for name, reason in failures.items()), failures
    assert {"test_refundsAnOrderThatIsSoldOut", "test_eachShardHasItsOwnState"} <= results.keys()
    assert [line.lower() for line in results["test_console"]["decoded_logs"]] == ["bid 7", f"by 0x{0xB0B:040x}", "-1"]


def test_an_invariant_sees_a_handlers_change_or_the_kit_refuses_it(project: Path) -> None:
    command = ("forge", "test", "--match-contract", "Fuzzed")
    limits = {"FOUNDRY_INVARIANT_RUNS": "1", "FOUNDRY_INVARIANT_SHRINK_RUN_LIMIT": "0"}
    assert "(runs: 1, calls: 2, reverts: 0)" in run(project, *command, FOUNDRY_INVARIANT_DEPTH="2", **limits)
    assert "[FAIL: strict invariants" in run(project, *command, check=False, FOUNDRY_INVARIANT_DEPTH="3", **limits)


@pytest.mark.parametrize("template", ["template", "template-layerzero"])
def test_a_template_has_no_setting_that_forge_warns_of(tmp_path: Path, capsys: pytest.CaptureFixture[str], template: str) -> None:
    require_installed("forge", PACKAGES / ".bin/forge")
    shutil.copy(ROOT / "shardnet" / template / "foundry.toml", tmp_path)
    assert "isolate = false" in run(tmp_path, "forge", "config")
    assert "Warning" not in capsys.readouterr().out


def test_the_template_makes_forge_explain_a_forgotten_select_shard(project: Path) -> None:
    verbosity = tomllib.loads((ROOT / "shardnet/template/foundry.toml").read_text())["profile"]["default"]["verbosity"]
    output = run(project, "forge", "test", "--match-test", "wrongShard", check=False, FOUNDRY_VERBOSITY=str(verbosity))
    assert "[FAIL: call to non-contract address" in output


def test_forge_trace_shows_each_delivery_once_and_hides_the_relay(project: Path) -> None:
    trace = run(project, "forge", "test", "--match-test", "callbackSucceeds", "-vvvv")
    assert set(re.findall(r"VM::(\w+)", trace)) == {"pauseTracing", "resumeTracing", "assertTrue", "assertApproxEqAbs"}
    assert re.findall(r"Probe::(\w+)", trace) == ["bumpAndAsk", "returnBytes", "onCrossShardResult"]
    # The first run of this callback succeeds, because its storage is warm.
    assert "EvmError" in run(project, "forge", "test", "--match-test", "callbackLacksGas", "-vvvv")
    trace = run(project, "forge", "test", "--match-test", "misuse_constructor", "-vvv", check=False)
    assert re.search(r"→ new .*\n.*\[Revert\] (Odd|0x922e883a)", trace), trace


def test_forge_gas_report_counts_a_callback_once(project: Path) -> None:
    report = run(project, "forge", "test", "--match-test", "callbackSucceeds", "--gas-report")
    assert re.search(r"\| onCrossShardResult .*\| +(\d+) \|\n", report)[1] == "1"


def test_a_real_forge_build_is_stale_only_after_an_edit(project: Path, tmp_path: Path) -> None:
    assert [each.name for each in load_abis((), project).contracts if find_staleness(each)] == []
    for name in ("out", "src", "node_modules/shardnet-kit"):
        shutil.copytree(project / name, tmp_path / name)
    (tmp_path / "node_modules/shardnet-kit/contracts/ShardApp.sol").write_text("// edited")
    with pytest.raises(UserError, match=r"ShardApp\.sol has changed: run `forge build`"):
        read_artifact("Probe", tmp_path)


def test_kit_viem_tests_pass(project: Path) -> None:
    assert_viem_tests_pass(project)


def test_type_declarations_work_in_a_typescript_project(project: Path) -> None:
    require_installed("typescript", PACKAGES / ".bin/tsc")
    options = "--noEmit --strict --module nodenext --target es2022 --pretty false".split()
    # --skipLibCheck would also skip the kit, so errors in the declarations of other packages are dropped here.
    lines = run(project, "tsc", *options, "--listFiles", "test/types.ts", check=False).splitlines()
    assert any(line.endswith("shardnet-kit/src/index.d.ts") for line in lines), lines
    assert [line for line in lines if "error TS" in line and not line.startswith(("..", "/"))] == []


def test_example_project_passes_under_pytest(project: Path) -> None:
    assert "3 passed" in run(project, sys.executable, "-m", "pytest", "-p", "shardnet.testing.plugin", PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")


@pytest.mark.parametrize("rules", [pytest.param("0", id="default"), *(pytest.param(each, marks=pytest.mark.release) for each in "34")])
def test_forge_relay_delivers_messages_like_a_real_network(project: Path, rules: str) -> None:
    options = [] if rules == "0" else ["--rules", rules]
    with start_network(shards=3, args=["--quiet", *options], folder=project) as network:
        probe = network.deploy_everywhere("Probe").address
        contract = Artefact("Probe", {"abi": compiled(project, "Probe")["abi"]})
        table = cases(contract, probe, BLOCK_RULES[int(rules) or NEWEST]) | drawn_failures(contract, probe, seed=int(rules))
        watched = [ALICE, BOB, IDENTITY, probe, *("0x" + alias_of(0, bytes.fromhex(sender[2:])).hex() for sender in (ALICE, probe))]
        results = forge_test(project, "--match-contract", "Cases", CASES=forge_input(watched, list(table.values())), RULES=rules)
        limits = network.shards[0].rpc("eth_getStorageAt", "0x" + OUTBOX.hex(), hex(OUTBOX_CONTRACT.slots["limits"]), "latest")
        assert results["test_limits"]["logs"][-1]["data"].endswith(limits[2:])
        result = results["test_cases"]
        assert result["status"] == "Success", result["reason"]
        relayed = [log["data"] for log in result["logs"] if len(log["topics"]) == 1 and log["address"] != probe.lower()]
        for (name, case), log_data in zip(table.items(), relayed, strict=True):
            forge = forge_run(log_data, case)
            real = network_run(network, probe, watched, case)
            assert ", ".join(each.summary for each in real.deliveries) == case.expected, name
            assert (forge.deliveries, forge.counters) == (real.deliveries, real.counters), name
            error = GAS_ERRORS.get(name, GAS_ERROR)
            assert [each.gas for each in forge.deliveries] == pytest.approx([each.gas for each in real.deliveries], abs=error), name
            assert forge.gains == pytest.approx(real.gains, abs=COIN // 2000), name
            # Base fees differ, so each run must have lost exactly the gas of those deliveries that cost any on the network.
            for each in (forge, real):
                paid = [mine.gas * mine.price for mine, theirs in zip(each.deliveries, real.deliveries, strict=True) if theirs.price]
                assert sum(each.gains) == -sum(paid), name
            # The fee of a call with a callback, and so its id, depends on the base fee.
            assert "result" in case.expected or forge.deliveries[0].id == real.deliveries[0].id, name


def test_failed_call_reports_its_cause_and_source_line(project: Path, tmp_path: Path) -> None:
    def line_of(file: str, text: str) -> str:
        return next(f"{file}:{at}" for at, line in enumerate((project / file).read_text().splitlines(), 1) if text in line)

    call = Artefact("Probe", {"abi": compiled(project, "Probe")["abi"]}).encode_call
    output = tmp_path / "stderr"
    with output.open("wb") as stderr, running_dev(project, stderr) as dev, connect(dev.description["url"], project) as network:
        probe = network.deploy_everywhere("Probe")
        refused = line_of("src/Probe.sol", "function refuse(")
        guard = line_of("node_modules/shardnet-kit/contracts/ShardApp.sol", "revert NotRemoteCall")
        endings = {
            call("refuse", "no"): f'Refused("no") at {refused}',
            call("twinOnly"): f") at {guard}",
            call("overflow"): f" at {line_of('src/Probe.sol', 'function overflow(')}",
            call("spin"): "out of gas in an inner call",
        }
        for inner, ending in endings.items():
            sent = probe.on[0].write.tell(1, probe.address, call("run", probe.address, 0, inner), 0, value=COIN)
            delivery = network.wait_for_messages(sent)[0]
            assert ending in run(project, sys.executable, "-m", "shardnet", "trace", "--rpc", network.url, sent.hash)
            wait_for_text(dev, output, ending)
        assert delivery.reason == "out of gas in an inner call"
        for run_locally in (probe.on[0].read.run, probe.on[0].write.run):
            with pytest.raises(Reverted, match="out of gas in an inner call"):
                run_locally(probe.address, 0, call("returnBytes", 2**40))
        with pytest.raises(Reverted):
            probe.on[0].write.demand("local")
        wait_for_text(dev, output, f"local at {line_of('src/Probe.sol', 'function demand(')}")


def test_terminal_gives_the_source_line_behind_a_proxy(project: Path, tmp_path: Path) -> None:
    call = Artefact("Probe", {"abi": compiled(project, "Probe")["abi"]}).encode_call
    line = next(at for at, text in enumerate((project / "src/Probe.sol").read_text().splitlines(), 1) if "function refuse(" in text)
    output = tmp_path / "stderr"
    with output.open("wb") as stderr, running_dev(project, stderr) as dev, connect(dev.description["url"], project) as network:
        probe = network.deploy_everywhere("Probe").address[2:]

        def deploy(code: str) -> str:
            return dev.deploy_everywhere(bytes.fromhex(creation(code, f"73{probe}5f55")))

        def reverting_proxy(push_target: str) -> str:
            return forwarding(push_target).removesuffix("f3") + "fd"

        def require_line(text: str) -> None:
            wait_for_text(dev, output, f'Refused("{text}")')
            assert f'Refused("{text}") at src/Probe.sol:{line}' in output.read_text()

        beacon = deploy(returning(int(probe, 16)))
        proxies = {
            "slot 0": deploy(reverting_proxy("5f54")),
            "beacon": deploy(reverting_proxy(f"60205f5f5f73{beacon[2:]}5afa505f51365f5f37")),
        }
        proxies["clone of a proxy"] = deploy(clone_of(proxies["beacon"][2:]))
        for kind, proxy in proxies.items():
            dev.send(0, proxy, call("refuse", kind))
            require_line(kind)
        # This proxy stops at once if it has over a million gas, so only a trace with the call's own gas reverts.
        frugal = deploy(f"5a620f424011600a57005b{reverting_proxy('5f54')}")
        with pytest.raises(CallRefused):
            dev.shards[0].call("eth_call", {"to": frugal, "data": "0x" + call("refuse", "little gas").hex(), "gas": hex(200_000)})
        require_line("little gas")


def wait_for_text(dev: Dev, path: Path, text: str) -> None:
    wait_until(f"{text!r} in {path}", lambda: text in path.read_text(), dev.process)
