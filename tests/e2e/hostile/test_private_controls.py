"""A real network of one node with its own accounts serves the development controls only on request."""

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from primitives.dev_accounts import COIN
from shardnet.client.rpc import CallRefused, Client
from tests.e2e.harness import balance, make_options, run_command, try_call, wait_for
from tests.waiting import HANG_TIMEOUT_SECONDS

MEMBER = "0x" + "11" * 20
STRANGER = "0x" + "77" * 20
THEFT = {"from": MEMBER, "to": STRANGER, "value": hex(COIN)}
CONTROLS = (
    ("anvil_impersonateAccount", MEMBER),
    ("anvil_autoImpersonateAccount", True),
    ("eth_sendTransaction", THEFT),
    ("eth_sendUnsignedTransaction", THEFT),
    ("anvil_setBalance", MEMBER, "0x0"),
    ("anvil_setCode", MEMBER, "0x00"),
    ("anvil_dropAllTransactions",),
    ("anvil_rollback", 1),
    ("anvil_reset",),
    ("anvil_dumpState",),
    ("evm_snapshot",),
    ("evm_setAutomine", False),
    ("evm_increaseTime", 1),
    ("dev_holdMessages", True),
)


def require_no_controls(client: Client, advice: str) -> None:
    for call in CONTROLS:
        with pytest.raises(CallRefused, match=advice):
            client.call(*call)


def test_controls_need_a_request_at_creation_and_their_blocks_outlast_them(tmp_path: Path) -> None:
    options = make_options(1, shards=1)
    ports = ("--rpc-port", options.rpc_port, "--p2p-port", options.p2p_port, "--metrics-port", options.metrics_port)
    (tmp_path / "team.txt").write_text(f"{MEMBER} 5\n")

    def run(*words: object) -> None:
        done = run_command(*map(str, words), "--data-dir", str(tmp_path / "network"))
        assert done.returncode == 0, done.stdout + done.stderr

    @contextmanager
    def started(*flags: object) -> Iterator[Client]:
        try:
            run("start", *flags)
            with closing(Client(options.url(0), HANG_TIMEOUT_SECONDS)) as client:
                yield client
        finally:
            run("stop")

    with started("--nodes", 1, "--shards", 1, "--block-time", 0.25, "--funded-accounts", tmp_path / "team.txt", *ports) as client:
        require_no_controls(client, "create a network of one node that has them")
        run("send", "--from", 0, "--to", STRANGER, "--value", 1)
    with started("--dev-controls") as client:
        require_no_controls(client, "create a network of one node that has them")
    with started("--fresh", "--yes", "--dev-controls", "--funded-accounts", tmp_path / "team.txt") as client:
        sent = client.call("eth_sendUnsignedTransaction", THEFT)
        wait_for("the unsigned transfer", lambda: try_call(client, "eth_getTransactionReceipt", sent))
        raw = client.call("eth_getRawTransactionByHash", sent)
        client.call("anvil_setBalance", STRANGER, hex(7 * COIN))
        client.call("evm_setAutomine", False)
    with started("--no-dev-controls") as client:
        require_no_controls(client, "start it with --dev-controls")
        with pytest.raises(CallRefused, match="is not impersonated"):
            client.call("eth_sendRawTransaction", raw)
        assert client.call("debug_traceTransaction", sent, {"tracer": "callTracer"})["from"] == MEMBER
        run("send", "--from", 0, "--to", STRANGER, "--value", 1)
        assert balance(client, STRANGER) == 8 * COIN
