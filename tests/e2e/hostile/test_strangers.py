"""A real network with its own accounts and without CORS: its owner's commands work, and strangers get nothing."""

import urllib.error
import urllib.request
from pathlib import Path

import pytest

from primitives.dev_accounts import FAUCET_ACCOUNT, TEST_ACCOUNTS
from tests.e2e.harness import make_options, run_command

PHRASE = "debate float dust phrase sea antenna similar turkey admit pioneer call flock"


def test_owner_and_faucet_can_pay_but_public_keys_and_web_pages_cannot(tmp_path: Path) -> None:
    options = make_options(2, shards=1)
    ports = ("--rpc-port", options.rpc_port, "--p2p-port", options.p2p_port, "--metrics-port", options.metrics_port)

    def run(*words: object) -> tuple[int, str]:
        done = run_command(*map(str, words), "--data-dir", str(tmp_path))
        return done.returncode, done.stderr

    def call_from(origin: str) -> str:
        headers = {"content-type": "application/json", "origin": origin}
        request = urllib.request.Request(options.url(1), b'{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}', headers)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            return str(response.headers["access-control-allow-origin"])

    try:
        assert run("up", "--detach", "--nodes", 2, "--shards", 1, "--mnemonic", PHRASE, "--no-cors", *ports) == (0, "")
        assert run("send", "--to", 1, "--value", 1, "--from", 0)[0] == 0
        assert run("send", "--to", 1, "--value", 1, "--from", "faucet", "--rpc", options.url(1))[0] == 0
        assert run("faucet", 2, "--node", 1)[0] == 0
        assert run("scenario", "run", "tools")[0] == 0
        for account in (TEST_ACCOUNTS[0], FAUCET_ACCOUNT):
            assert "has 0 coins" in run("send", "--to", 1, "--value", 1, "--from", account.key)[1]
        explorer = options.explorer_url(1).removesuffix("/")
        assert call_from(explorer) == explorer
        with pytest.raises(urllib.error.HTTPError, match="403") as refused:
            call_from("https://elsewhere.example")
        refused.value.close()
        assert (run("down")[0], run("up", "--detach", "--no-faucet")[0]) == (0, 0)
        assert "turned off" in run("faucet", 2)[1]
    finally:
        run("down")
