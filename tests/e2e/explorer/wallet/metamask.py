"""MetaMask's network, transaction and gas fee controllers as the wallet of a page. A test acts as the wallet's user.

The controllers run in a Node process (`controllers/main.js`) with a DevTools connection of its own, so the wallet also responds
while the test waits for something else. Accounts, prompts and the `wallet_` methods are ours, because they belong to the extension.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import pytest
from eth_account.signers.local import LocalAccount

from shardnet.client.rpc import Client
from tests.e2e.background import background
from tests.e2e.explorer.browser import Page
from tests.e2e.harness import ROOT, wait_for
from tests.waiting import HANG_TIMEOUT_SECONDS

CONTROLLERS = Path(__file__).with_name("controllers")
Fees = tuple[int, int]
"""The maximum fee and the tip, in wei per gas."""


class MetaMask:
    """A wallet that starts on chain 1, unconnected and with its first account. It approves every prompt unless told otherwise."""

    def __init__(self, client: Client) -> None:
        self._client = client

    def prompts(self) -> list[dict[str, Any]]:
        """Return the `kind` and `detail` of each prompt so far. The kinds are connect, add, switch, asset and transaction."""
        return list(self._client.call("prompts"))

    def prompt_kinds(self) -> list[str]:
        return [prompt["kind"] for prompt in self.prompts()]

    def decline_next(self) -> None:
        """Decline the next prompt, whichever kind it has."""
        self._client.call("declineNext")

    def hold_next(self) -> None:
        """Leave the next prompt open until `release`."""
        self._client.call("holdNext")

    def release(self, *, approve: bool = True) -> None:
        """Approve or decline the held prompt."""
        self._client.call("release", approve)

    def edit_fees(self, fees: Fees) -> None:
        """Wait for the held prompt of a transaction, and change its fees."""

        def open_prompt() -> str | None:
            unapproved = {each["id"] for each in self.transactions() if each["status"] == "unapproved"}
            return next((each["detail"]["id"] for each in self.prompts() if each["detail"].get("id") in unapproved), None)

        self._client.call("editFees", wait_for("prompt of a transaction", open_prompt), _fee_fields(fees))

    def switch_account(self, address: str) -> None:
        """Select another account. A connected page gets `accountsChanged`."""
        self._client.call("selectAccount", address.lower())

    def switch_chain(self, chain_id: int) -> None:
        """Select a chain that the wallet knows, without a prompt. The page gets `chainChanged`."""
        self._client.call("selectChain", hex(chain_id))

    def chain_id(self) -> int:
        return int(self._client.call("chainId"), 16)

    def request(self, method: str, params: object = ()) -> Any:
        """Send a request as a page would, and return its result. Raise `CallRefused` for an error."""
        return self._client.call("request", method, params)

    def transactions(self) -> list[dict[str, Any]]:
        """Return the wallet's transactions, oldest first: the fields of `eth_sendTransaction`, `hash`, `status`, `type` and `error`."""
        return list(self._client.call("transactions"))

    def transaction(self, hash: str) -> dict[str, Any]:
        return next(each for each in self.transactions() if each["hash"] == hash)

    def wait_status(self, hash: str, status: str) -> dict[str, Any]:
        """Wait until a transaction has a status, such as confirmed, failed or dropped. Return the transaction."""
        wait_for(f"status {status} of {hash} in the wallet", lambda: self.transaction(hash)["status"] == status)
        return self.transaction(hash)

    def speed_up(self, hash: str, fees: Fees | None = None) -> str:
        """Send a pending transaction again with higher fees, by default 10 % higher. Return the new hash, or raise `CallRefused`."""
        return str(self._client.call("speedUp", hash, fees and _fee_fields(fees)))

    def cancel(self, hash: str, fees: Fees | None = None) -> str:
        """Replace a pending transaction with an empty one, by default for 10 % more. Return the new hash, or raise `CallRefused`."""
        return str(self._client.call("cancel", hash, fees and _fee_fields(fees)))

    def errors(self) -> list[dict[str, Any]]:
        """Return the `url`, `method`, `code` and `message` of each failed request from the wallet to a node."""
        return list(self._client.call("errors"))


def _fee_fields(fees: Fees) -> dict[str, str]:
    return {"maxFeePerGas": hex(fees[0]), "maxPriorityFeePerGas": hex(fees[1])}


def need_controllers() -> None:
    """Skip the test unless the npm packages in `CONTROLLERS` are installed."""
    if not (CONTROLLERS / "node_modules").exists():
        pytest.skip("MetaMask's controllers are not installed: run make clients with Node 22 or micromamba")


@contextmanager
def running_metamask(page: Page, *accounts: LocalAccount) -> Iterator[MetaMask]:
    """Yield a fresh wallet with `accounts`. It announces itself to the open page, and to every later one until the block ends."""
    need_controllers()
    keys = {account.address.lower(): bytes(account.key).hex() for account in accounts}
    command = ["node", str(CONTROLLERS / "main.js"), page.devtools_url, json.dumps(keys)]
    path = os.pathsep.join([str(ROOT / ".venv/node22/bin"), os.environ["PATH"]])
    with (
        background("MetaMask", command, env=os.environ | {"PATH": path}) as process,
        closing(Client(process.next_event()["url"], HANG_TIMEOUT_SECONDS)) as client,
    ):
        yield MetaMask(client)
