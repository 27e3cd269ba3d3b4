"""The transactions of an ageing network: transfers, messages, a token, delegations, failed jobs and contract moves."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count

from coincurve import PrivateKey

from benchmarks.age.producer import Producer
from node.executors.requests import work
from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.economy import STAKING
from primitives.hashing import keccak256
from shard.contracts import DEPLOYER_ADDRESS, MOVER, MOVER_CONTRACT, OUTBOX, OUTBOX_CONTRACT, STAKING_CONTRACT
from shard.contracts.artefacts import artefact, created_address
from shard.transactions.encoding import encode_signed
from shard.transactions.rlp import creation_address
from shardnet.client.abis.adapters import adapter_build
from shardnet.cluster.layout import Options

SHARDS = 0, 1
ROUND_BLOCKS = 20
"""Transactions are sent once per this many blocks. A move's steps must follow each other within 64."""
RARE_ROUNDS = 30
"""A delegation, a token transfer, a failed job and a contract move each start once per this many rounds."""
FEE_WEI = 10**10
GAS = 2_000_000
DEPLOYMENT_GAS = 15_000_000
RECEIVERS = 16
"""Number of accounts that receive transfers. It is small, so that the state of a young network has them all."""
MOVABLE_CODE = bytes.fromhex("60015f556760015f5260205ff35f5260086018f3")
"""Creation code of a contract with one storage slot. It returns 1 for every call, which permits anybody to move it."""
REFUSER_CODE = bytes.fromhex("625f5ffd5f526003601df3")
"""Creation code of a contract that reverts every call."""
TOKEN_CODE = artefact("token").creation(("Aged", "AGE", 10**24, TEST_ACCOUNTS[0].address, 0, Options().chain_id_base))
MAILBOX = adapter_build("hyperlane", False).contract


def address_of(creation: bytes) -> bytes:
    """Return the address at which the traffic deploys this creation code on every shard."""
    return bytes.fromhex(created_address(bytes(32), creation)[2:])


def account(number: int) -> bytes:
    """Return a test account's address. Account 0 sends everything but the moves, which account 1 sends."""
    return bytes.fromhex(TEST_ACCOUNTS[number].address[2:])


def move_id(number: int) -> bytes:
    """Return the id that Mover gives to a move from shard 0. The first has the number 1."""
    return bytes(4) + keccak256(Options().chain_id_base.to_bytes(32) + number.to_bytes(32))[:28]


class Traffic:
    """Sends the same mix of transactions at every age."""

    def __init__(self, producer: Producer) -> None:
        self.producer = producer
        """The network to send to. It may be replaced by one that has opened the same folder again."""
        self._keys = [PrivateKey(bytes.fromhex(each.key[2:])) for each in TEST_ACCOUNTS[:2]]
        self._nonces: dict[tuple[int, int], int] = {}
        self._rounds = 0
        self._moves = self._move_contracts()

    def send_round(self) -> None:
        """Send the transactions of the next `ROUND_BLOCKS` blocks."""
        if self._rounds:
            self.send_transfers()
        else:
            self._deploy()
        if self._rounds % RARE_ROUNDS == 1:
            self._send_rare()
        next(self._moves)
        self._rounds += 1

    def send_transfers(self) -> None:
        """Send a transfer within each shard, and two to the other shard."""
        receiver = keccak256(bytes([self._rounds % RECEIVERS]))[:20]
        for shard in SHARDS:
            self._send(0, shard, receiver, 1, b"")
            for to in (receiver, account(2)):
                self._send(0, shard, OUTBOX, 1, OUTBOX_CONTRACT.encode_call("transfer", 1 - shard, to))

    def _deploy(self) -> None:
        for shard in SHARDS:
            for creation in (REFUSER_CODE, TOKEN_CODE, MAILBOX.creation_code):
                self._send(0, shard, DEPLOYER_ADDRESS, 0, bytes(32) + creation, DEPLOYMENT_GAS)
            self._send(0, shard, address_of(MAILBOX.creation_code), 100 * COIN, b"")

    def _send_rare(self) -> None:
        self._send(0, 0, STAKING, 2 * COIN, STAKING_CONTRACT.encode_call("delegate", 0))
        self._send(0, 0, address_of(TOKEN_CODE), COIN // 100, artefact("token").encode_call("sendTo", 1, account(2), 1))
        recipient = address_of(REFUSER_CODE).rjust(32, b"\0")
        dispatch = MAILBOX.artefact().encode_call("dispatch", self.producer.parameters.chain_id(1), recipient, b"refused")
        self._send(0, 0, address_of(MAILBOX.creation_code), 0, dispatch)

    def _move_contracts(self) -> Iterator[None]:
        """Create contracts on shard 0 and move them to shard 1, one after the other. Yield once per round."""
        for number in count(1):
            nonce = self._nonce(1, 0)
            contract = creation_address(account(1), nonce)
            move = move_id(number)
            self._send(1, 0, None, 0, MOVABLE_CODE)
            self._send(1, 0, MOVER, COIN, MOVER_CONTRACT.encode_call("request", [contract], [], 1))
            self._send(1, 1, MOVER, 0, MOVER_CONTRACT.encode_call("invite", contract, 0, b"\0" + nonce.to_bytes(8)))
            yield
            while (leaving := self.producer.executors[0].perform(work.StorageUnderWay(None)).leaving[0]).blocks:
                yield
            self.producer.copy_storage(1, leaving.storage)
            self._send(1, 0, MOVER, 0, MOVER_CONTRACT.encode_call("leave", move))
            yield
            self._send(1, 1, MOVER, 0, MOVER_CONTRACT.encode_call("open", move))
            yield
            while self._rounds % RARE_ROUNDS:
                yield

    def _nonce(self, sender: int, shard: int) -> int:
        return self._nonces.get((sender, shard)) or self.producer.account(shard, account(sender)).nonce

    def _send(self, sender: int, shard: int, to: bytes | None, value: int, data: bytes, gas: int = GAS) -> None:
        nonce = self._nonce(sender, shard)
        self._nonces[sender, shard] = nonce + 1
        chain_id = self.producer.parameters.chain_id(shard)
        raw = encode_signed(self._keys[sender], chain_id=chain_id, nonce=nonce, fee=FEE_WEI, tip=1, gas=gas, to=to, value=value, data=data)
        self.producer.submit(shard, account(sender), raw)
