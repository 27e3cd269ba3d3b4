"""Creates and funds the users of a workload, and signs their transactions with local nonces."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Mapping

from coincurve import PrivateKey

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.transactions.encoding import encode_signed
from shardnet.client.calls import KEY_CHARACTERS, address_of, call_object
from shardnet.client.format import coins_text, round_coins
from shardnet.client.sender import TIP_WEI, TransactionSender
from shardnet.testing.network import Network
from shardnet.testing.shards import TIMEOUT_SECONDS, Call, session_of
from shardnet.workload.engines import Signed, patient_clients, submit
from shardnet.workload.file import User

NO_COINS = "insufficient funds"
"""The words in which a node rejects a transaction that its sender cannot pay for."""
MAX_FEE_WEI_MIN = 100 * 10**9
BASE_FEE_MULTIPLE = 4
"""A transaction offers this multiple of the base fee, or `MAX_FEE_WEI_MIN` if that is more. It lasts through eleven full blocks."""


def _max_fee(base_fee_wei: int) -> int:
    return max(MAX_FEE_WEI_MIN, BASE_FEE_MULTIPLE * base_fee_wei)


class Wallets:
    """The accounts that a workload sends from."""

    def __init__(self, network: Network, payer: str, users_per_shard: int) -> None:
        """Make the secret key `payer` the network's account 0, and derive the users' keys from it.

        Only the payer can spend the users' coins, and the next run finds those that an interrupted one has left.
        """
        self._network = network
        self._session = session_of(network.shards[0])
        self._clients = patient_clients(network)
        self._chain_ids = [shard.chain_id for shard in network.shards]
        for account in TEST_ACCOUNTS:
            self._session.add_key(account.key)
        self._payer = self._session.add_key(payer)
        network.accounts[0] = self._payer
        self.users = [
            User(self._session.add_key("0x" + keccak256(f"{payer.lower()}: user {number} of shard {shard}".encode()).hex()), shard)
            for number in range(users_per_shard)
            for shard in range(len(network.shards))
        ]
        """The users. Their shards take turns."""
        self._keys: dict[str | None, tuple[str, PrivateKey]] = {}
        self._nonces: dict[tuple[str, int], int] = {}
        self._signed: dict[int, list[bytes]] = defaultdict(list)

    def fund(self, wei: int) -> None:
        """Top up each user's balance to `wei`, and wait until that is mined. Raise UserError if the payer has too little."""
        transfers = [
            Call(user.shard, user.address, b"", missing, self._payer, None)
            for user in self.users
            if (missing := wei - self._network.shards[user.shard].balance(user.address)) > 0
        ]
        for shard in self._network.shards:
            needed = sum(each.value for each in transfers if each.shard == shard.number)
            if needed and needed >= (balance := shard.balance(self._payer)):
                problem = f"{self._payer} has {coins_text(balance)} on shard {shard.number}, but the users need {round_coins(needed)}"
                raise UserError(f"{problem}: name another payer with --from, or lower --coins")
        self._mine({each.shard: self.sign(each, *self._price(each)) for each in transfers})
        self._nonces.clear()  # The workload's setup sends on its own.

    def return_coins(self) -> None:
        """Send the users' coins back to the payer, and wait until that is mined. The unused part of the last fee stays with each user."""
        last_hashes = {}
        for user in self.users:
            transfer = Call(user.shard, self._payer, b"", 1, user.address, None)
            balance = self._network.shards[user.shard].balance(user.address)
            gas, price = self._price(transfer) if balance else (0, 0)
            if (wei := balance - gas * _max_fee(price)) > 0:
                last_hashes[user.shard] = self.sign(transfer._replace(value=wei), gas, price)
        self._mine(last_hashes)

    def _price(self, call: Call) -> tuple[int, int]:
        """Return the gas of a transaction, and its shard's gas price."""
        gas, price = self._clients[call.shard].batch([("eth_estimateGas", (self.call_object(call),)), ("eth_gasPrice", ())])
        return int(gas, 16), int(price, 16)

    def _mine(self, last_hashes: Mapping[int, str]) -> None:
        """Send the signed transfers, and wait for the last one of each shard."""
        submit(self._clients, self.take_signed())
        late = UserError(f"the users' coins have not moved after {TIMEOUT_SECONDS:g} s: check the network with shardnet status")
        for number, hash in last_hashes.items():
            TransactionSender(self._clients[number]).wait_for_receipts([hash], time.monotonic() + TIMEOUT_SECONDS, lambda: late)

    def call_object(self, call: Call) -> dict[str, str]:
        """Return a transaction in the form that `eth_estimateGas` takes."""
        return call_object(self._account(call.sender)[0], call.to, call.value, call.data)

    def sign(self, call: Call, gas: int, base_fee_wei: int) -> str:
        """Sign a transaction with its sender's next nonce, and return its hash. Raise UserError if the sender has no key or no coins."""
        address, key = self._account(call.sender)
        nonce = self._nonces.get((address, call.shard))
        if nonce is None:
            if not self._network.shards[call.shard].balance(address):
                raise UserError(NO_COINS)
            nonce = int(self._clients[call.shard].call("eth_getTransactionCount", address, "pending"), 16)
        self._nonces[address, call.shard] = nonce + 1
        signed = encode_signed(
            key,
            chain_id=self._chain_ids[call.shard],
            nonce=nonce,
            fee=_max_fee(base_fee_wei),
            tip=TIP_WEI,
            gas=gas,
            to=None if call.to is None else bytes.fromhex(call.to[2:]),
            value=int(call.value),
            data=call.data,
        )
        self._signed[call.shard].append(signed)
        return "0x" + keccak256(signed).hex()

    def take_signed(self) -> Signed:
        """Return the transactions that were signed since the last call."""
        signed = self._signed
        self._signed = defaultdict(list)
        return signed

    def _account(self, sender: str | None) -> tuple[str, PrivateKey]:
        if sender not in self._keys:
            secret = self._session.signer(sender)
            if len(secret) != KEY_CHARACTERS:
                raise UserError(f"the key of {sender} is unknown: send from one of the users or test accounts, or pass a secret key")
            self._keys[sender] = address_of(secret), PrivateKey(bytes.fromhex(secret[2:]))
        return self._keys[sender]
