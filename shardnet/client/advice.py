"""One sentence of advice for the common errors of the system contracts and of the kit, for an amount in wei, and for a lack of coins."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from primitives.dev_accounts import COIN, FAUCET_ACCOUNT, GRANT_WEI
from primitives.errors import UserError
from primitives.settings.message_limit import LIMIT_HINT
from primitives.settings.public_phrases import is_public
from shardnet.client.api.network import get_network_settings
from shardnet.client.format import coins_text, show_coins
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.sent.guard import handling

WEI_LIKE_COINS_MIN = 10**9
"""Smallest amount of coins that is assumed to be a value in wei."""
OWN_KEY_ADVICE = "use another account, because everybody knows this one's key: pass your own key with --from"

_ADVICE = {
    "FeeShort(uint256)": (
        "the message's fee is too small: attach at least {coins} for it, besides any coins that it carries,"
        " or pass that many on to the contract if the message is its reply"
    ),
    "UnknownShard(uint32)": "a message must go to another shard that exists, and shard {0} is not one",
    "GasLimitOutOfRange(uint64)": "give the message at least 21,000 gas plus 40 per data byte, and by default at most 1,000,000",
    "CallbackGasOutOfRange(uint64)": "give the callback at least 21,000 gas, and by default at most 1,000,000",
    "DataTooLong(uint256)": "{0} bytes are too much for one message: send less data",
    "OutboxFull()": (f"the messages exceed what one block may send: send fewer or smaller ones in each transaction ({LIMIT_HINT})"),
    "ChannelClosed(uint32)": (
        f"shard {{0}} takes no messages now: check its number, or try again when the waiting ones are delivered ({LIMIT_HINT})"
    ),
    "DelegationTooSmall(uint256)": "delegate at least {coins}",
    "SharesOutOfRange(uint256)": "give up at least one share, and no more than the {0} that the caller has",
    "NothingToSettle()": "that order has no result to collect: check the arguments, or wait until the beacon chain has answered",
    "NotRemoteCall(address)": "the function takes only messages from another shard: call the function that sends them",
    "NotInbox(address)": "only Inbox may call the callback: call the function that sends the message",
    "NotTwin(uint32,address)": "the function trusts only its own address, but {1} on shard {0} called: deploy one contract on both shards",
    "NotTrusted(uint32,address)": "the function does not trust {1} on shard {0}: check the shard and the address that onlyRemote gets",
    "NoRefundAddress(address)": "a message that is sent from a callback or a remote call needs a refund address: override refundAddress()",
    "PoolEmpty(uint256,uint256)": (
        "the adapter cannot pay for the message: send coins to it, or refill it with `shardnet adapter STANDARD`"
        " (add --no-strict for a basic one)"
    ),
    "UnknownDestination(uint256)": (
        "no other shard has the id {0}: `shardnet adapter STANDARD` prints the ids (add --no-strict for a basic adapter)"
    ),
}


def error_advice(error: dict[str, Any] | None) -> str:
    """Return advice for a decoded error in the form of `Decoded.to_json`, or an empty string if there is none."""
    if error is None or error["ambiguous"]:
        return ""
    values = [each["value"] for each in error["arguments"]]
    sentence = _ADVICE.get(f"{error['name']}({','.join(each['type'] for each in error['arguments'])})", "")
    return sentence.format(*values, coins=coins_text(int(values[0])) if "{coins}" in sentence else "")


def unit_advice(wei: int) -> str:
    """Return advice for an amount that an account cannot pay, if the user has probably written wei. Otherwise return an empty string."""
    coins, fraction = divmod(wei, COIN)
    if fraction or coins < WEI_LIKE_COINS_MIN:
        return ""
    return f"a command's amount counts coins, not wei, so write {show_coins(coins).replace(',', '')} for that many wei"


def funding_advice(client: Client, address: str, shard: int) -> str:
    """Return advice on how an account gets coins on a shard. It names the faucet only if the node has one that can pay.

    On a network with its own accounts, it never advises funding an account whose key is public, because strangers could spend the coins.
    """
    payer = None
    is_open = False
    can_pay = False
    with suppress(UserError), handling(UserError):
        faucet = get_network_settings(client).faucet
        payer = faucet if isinstance(faucet, str) else None
        balance = ShardClient(client, shard).call("eth_getBalance", payer or FAUCET_ACCOUNT.address, "latest")
        can_pay = int(balance, 16) > GRANT_WEI
        is_open = can_pay and (payer is None or payer.lower() == FAUCET_ACCOUNT.address.lower())
    if not is_open and is_public(address):
        return f"{OWN_KEY_ADVICE}, or set SHARDNET_MNEMONIC to the network's mnemonic"
    if payer is not None and can_pay:
        return f"get {show_coins(GRANT_WEI)} more with {client.place.command(f'faucet {address} --shard {shard}')}"
    return "use a funded account, or request coins from the network's operator"
