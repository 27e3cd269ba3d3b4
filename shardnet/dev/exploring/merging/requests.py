"""Watches the JSON-RPC requests and account edits of steps and checks for reads of what the keys have forgotten."""

from __future__ import annotations

from collections.abc import Sequence

from shard.contracts import INBOX, OUTBOX
from shard.views import CallRequest, small
from shardnet.client.adapters.directory import directory_address
from shardnet.client.api.views import READER
from shardnet.dev.exploring.merging.ledger import Ledger


def note_request(ledger: Ledger, method: str, arguments: Sequence[object]) -> None:
    """Note a request that reads the state without running a contract."""
    forgetting = ledger.forgetting
    address = _address_in(arguments)
    ledger.note_use(address)
    ledger.footprint.requests.add((method, address))
    if method == "debug_traceTransaction":
        forgetting.remember_all("a step or check traces a transaction, as the kits do after a mined transaction has reverted")
    elif method == "eth_getBalance" and address is not None:
        forgetting.remember_balance((ledger.shard, address), "a step or check reads the balance of")
    elif method == "eth_getStorageAt" and (address in ledger.owners or address in (OUTBOX, INBOX)):
        forgetting.remember_all("a step or check reads the storage of an adapter, Outbox or Inbox")


def note_simulation(ledger: Ledger, call: CallRequest, balance: int, gas_max: int) -> None:
    """Note an `eth_call` or a gas estimate. `balance` is that of its sender."""
    ledger.note_use(call.sender)
    ledger.note_use(call.to)
    # The program at `READER` is watched like any contract.
    if any(each.address != READER for each in call.overrides) or call.authorizations:
        ledger.forgetting.remember_all("a step or check simulates a call with state overrides or authorizations")
    if cost := small(call.value) + (call.gas or gas_max) * small(call.gas_price):
        ledger.forgetting.note_spare((ledger.shard, call.sender), balance - cost)


def note_edit(ledger: Ledger, address: bytes) -> None:
    """Note a developer's edit. It overwrites a value, so the digest must have counted all of that value."""
    if address in ledger.owners or address in ledger.blobs or "0x" + address.hex() == directory_address():
        ledger.forgetting.remember_all("a step edits an adapter")
    ledger.forgetting.remember_balance((ledger.shard, address), "a step edits the account")


def _address_in(arguments: Sequence[object]) -> bytes | None:
    """Return the first argument as an address, in any spelling that a handler may accept. Return None if it is no address."""
    try:
        return int(str(arguments[0]), 16).to_bytes(20)
    except (IndexError, ValueError, OverflowError):
        return None
