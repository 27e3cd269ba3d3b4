"""Payment vouchers for shard/contracts/kit/meter_v2.vy: a user signs the total it owes so far, and one transaction settles it."""

from __future__ import annotations

from eth_account import Account
from eth_account.messages import SignableMessage, encode_typed_data

from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.stage import Actor, Contract, Party, plain

_KINDS = {"Voucher": [
    {"name": "provider", "type": "address"}, {"name": "token", "type": "address"}, {"name": "period", "type": "uint256"},
    {"name": "total", "type": "uint256"},
]}  # fmt: skip


def _message(meter: Contract, provider: Party, total: int, money: str | Contract, shard: int) -> SignableMessage:
    domain = {"name": "Meter", "version": "1", "chainId": meter.stage.chain(shard).chain_id, "verifyingContract": meter.address}
    return encode_typed_data(domain, _KINDS, {"provider": provider.address, "token": plain(money), "period": 0, "total": total})


def sign(user: Actor, meter: Contract, provider: Party, total: int, money: str | Contract = COINS, shard: int = 0) -> bytes:
    """Return a user's signature on a payment voucher. The voucher states the total that the user owes the provider so far."""
    return bytes(user.account.sign_message(_message(meter, provider, total, money, shard)).signature)


def is_signed(
    voucher: bytes, user: Actor, meter: Contract, provider: Party, total: int, money: str | Contract = COINS, shard: int = 0
) -> bool:
    """Return whether `user` signed this voucher. A provider can check this without a transaction."""
    signer: str = Account.recover_message(_message(meter, provider, total, money, shard), signature=voucher)
    return signer.lower() == user.address
