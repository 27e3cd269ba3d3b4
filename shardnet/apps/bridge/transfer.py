"""Sends a user's coins or tokens over a bridge and waits for their arrival."""

from __future__ import annotations

import time
from collections.abc import Iterator
from dataclasses import dataclass

from eth_abi.exceptions import DecodingError

from primitives.dev_accounts import COIN
from primitives.errors import InvalidConfig, UserError
from shard.contracts.artefacts import artefact
from shardnet.apps.bridge.chain import Reverted
from shardnet.apps.bridge.relay import counts, retry_command
from shardnet.apps.bridge.side import GATEWAY, LOCKBOX, MODEL, Side
from shardnet.apps.bridge.witness import describe_wait, load_witness
from shardnet.apps.scenarios.contracts import COINS
from shardnet.client.format import show_coins
from shardnet.client.hints import own_command
from shardnet.client.sender import POLL_SECONDS, NotCompleted, load_account
from shardnet.client.sent.guard import end_preparation, waiting_until
from shardnet.client.tracker import ADVICE, Step

REREAD_BLOCKS = 8
"""While waiting for an arrival, this many of the newest blocks are searched again, because the chain may replace them."""
SILENCE_SECONDS = 10.0
"""If a transfer has not arrived after this time, the user is told what it waits for."""


@dataclass(frozen=True, slots=True)
class Transfer:
    """Coins or tokens to send over a bridge."""

    token: str
    """The token's address on the chain where it was issued, or `COINS` for that chain's native coins."""
    to: str
    amount: int
    """The amount as a fixed-point number with 18 decimals, regardless of how many decimals the token has."""
    is_back: bool
    """True if bridged funds are going back from the external chain to their original shard. False if they are leaving the shard."""


def send_transfer(source: Side, destination: Side, key: str, transfer: Transfer, timeout: float) -> Iterator[Step]:
    """Send funds over a bridge, and yield a progress report when they are sent and when they arrive.

    Raise NotCompleted if the transfer is rejected or times out, and UserError if the bridge or the token does not exist.
    """
    source.chain.require_suitable()
    destination.chain.require_suitable()
    if source.witness is None or destination.witness is None:
        raise UserError(f"the bridge is not set up on both chains: finish the setup with {own_command('bridge up --to URL')}")
    source.require_lockbox()
    destination.require_lockbox()
    # Check both directions first. Otherwise the funds could be locked forever, or paid out to somebody else.
    load_witness(source, destination.chain, destination.witness).check()
    way_back = load_witness(destination, source.chain, source.witness)
    if not transfer.is_back:
        way_back.check()
    counts(source, destination)
    counts(destination, source)
    chain = source.chain
    token = transfer.token
    if not transfer.is_back and not destination.chain.can_create_tokens():
        if int(destination.chain.read(LOCKBOX, destination.lockbox, "tokenOf", token), 16) == 0:
            problem = f"the bridge cannot create this asset's token on {destination.chain.name} at Amsterdam's prices"
            raise UserError(f"{problem}: use a network with several shards, or with --transaction-gas-cap")
    if transfer.is_back:
        token = chain.read(LOCKBOX, source.lockbox, "tokenOf", transfer.token)
    if transfer.is_back and int(token, 16) == 0:
        raise UserError(f"this asset has not been bridged to {chain.name} yet: send some there first")
    amount = transfer.amount if token == COINS else _to_units(source, token, transfer.amount)
    if token != COINS:
        _require_tokens(source, token, key, transfer, amount)
    if token != COINS and not transfer.is_back:
        chain.transact(key, MODEL, token, "approve", source.lockbox, amount)
    start = int(destination.chain.rpc.call("eth_blockNumber"), 16)
    end_preparation()
    sent = chain.transact(key, LOCKBOX, source.lockbox, "send", token, transfer.to, amount, value=amount if token == COINS else 0)
    topic = "0x" + artefact(LOCKBOX).topics["Sent"].hex()
    name = sent["transactionHash"]
    id = next(log["topics"][1] for log in sent["logs"] if (log["address"].lower(), log["topics"][0]) == (source.lockbox, topic))
    what = "coins" if transfer.token == COINS else "tokens"
    yield Step("sent", f"sent {show_coins(transfer.amount)} {what} from {chain.name}: {name}", {"hash": name, "id": id})
    yield from _wait_for_arrival(destination, id, start, transfer, timeout, describe_wait(chain))


def _require_tokens(side: Side, token: str, key: str, transfer: Transfer, units: int) -> None:
    """Raise UserError if the sender has fewer tokens than `units`, an amount in the token's smallest unit."""
    account = load_account(key).address
    balance = side.chain.read(MODEL, token, "balanceOf", account.lower())
    if balance < units:
        asset = "coins" if transfer.token == COINS else "tokens"
        held = show_coins(balance * transfer.amount // units)
        raise UserError(f"account {account} has only {held} {asset} on {side.chain.name}: send less, or use another --from account")


def _to_units(side: Side, token: str, amount: int) -> int:
    """Convert an amount with 18 decimals to the token's smallest unit."""
    if not side.chain.has_code(token):
        raise InvalidConfig("--token", f"there is no contract at {token} on {side.chain.name}")
    try:
        decimals: int = side.chain.read(MODEL, token, "decimals")
        side.chain.read(MODEL, token, "symbol")
    except (Reverted, DecodingError, OverflowError) as error:
        not_a_token = f"{token} on {side.chain.name} is not a token with decimals and a symbol"
        raise InvalidConfig("--token", f"{not_a_token}, so it cannot cross the bridge: check the address") from error
    scale: int = 10**decimals
    units, rest = divmod(amount * scale, COIN)
    if rest:
        raise InvalidConfig("--amount", f"the amount has too many decimal places (the token has {decimals}): round it")
    if units >> 256:
        raise InvalidConfig("--amount", f"the token has {decimals} decimals, so this amount overflows 256 bits: send less")
    return units


def _wait_for_arrival(destination: Side, id: str, start: int, transfer: Transfer, timeout: float, finality_delay: str) -> Iterator[Step]:
    chain = destination.chain
    topics = [artefact(GATEWAY).topics["Received"], bytes.fromhex(id[2:])]
    relayer_hint = f"the message waits for a relayer ({own_command('bridge up --to URL')}) to deliver it{finality_delay}"
    began = time.monotonic()
    is_told = False
    with waiting_until(began + timeout):
        while True:
            head = int(chain.rpc.call("eth_blockNumber"), 16)
            found = chain.logs(destination.gateway, topics, start, head)
            start = max(start, head - REREAD_BLOCKS)
            if found:
                break
            if time.monotonic() >= began + timeout:
                raise NotCompleted(f"the transfer has not arrived on {chain.name} after {timeout:g} s: {relayer_hint}")
            if not is_told and time.monotonic() >= began + SILENCE_SECONDS:
                is_told = True
                yield Step(ADVICE, f"{relayer_hint}; Ctrl-C does not stop the transfer")
            time.sleep(POLL_SECONDS)
    log = found[0]
    number, success = artefact(GATEWAY).decode_event("Received", bytes.fromhex(log["data"][2:]))
    if not success:
        raise NotCompleted(
            f"the message reached {chain.name}, but its call failed: retry it with {retry_command(number, transfer.is_back)}"
        )
    arrived = "0x" + artefact(LOCKBOX).topics["Arrived"].hex()
    receipt = chain.rpc.call("eth_getTransactionReceipt", log["transactionHash"])
    if receipt is None:
        problem = f"the transfer reached {chain.name} in transaction {log['transactionHash']}, but the node lacks its receipt"
        raise NotCompleted(f"{problem}: check the balance of {transfer.to}, and do not send again")
    if not any((each["address"].lower(), *each["topics"][:2]) == (destination.lockbox, arrived, id) for each in receipt["logs"]):
        raise NotCompleted(f"{transfer.to} rejected the transfer on {chain.name}: the bridge will refund the sender")
    where = {"block": int(log["blockNumber"], 16), "hash": log["transactionHash"]}
    yield Step("arrived", f"arrived on {chain.name} in block {where['block']}: {where['hash']}", where)
