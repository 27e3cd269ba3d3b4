"""The unlocked test accounts of `dev`: JSON-RPC methods that sign with their keys."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial

import msgspec
import trio
from coincurve import PrivateKey

from node.backend.controls_interface import UnsignedTransaction
from node.rpc.context import Context, Handler, Method
from node.rpc.dialects import DIALECT, Dialect
from node.rpc.errors import SERVER, RpcError, invalid_params
from node.rpc.methods.dev import controls, hardhat
from node.rpc.params.calls import parse_call_object
from node.rpc.params.forms import data, parse_address, parse_data
from primitives.dev_accounts import DevAccount
from primitives.errors import InvalidTransaction, TransactionReason
from primitives.hashing import keccak256
from primitives.support.json_depth import exceeds_depth
from shard.transactions.encoding import encode_signed
from shardnet.dev.rpc import typed_data

TYPED_DATA_BYTES_MAX = 256 * 1024
TYPED_DATA_NESTING_MAX = 64
_V_OFFSET = 27
_CALLS = ("eth_call", "eth_estimateGas", "debug_traceCall")


class UnlockedAccounts:
    """Signs transactions and messages for the test accounts."""

    def __init__(self, accounts: Iterable[DevAccount]) -> None:
        self._keys = {bytes.fromhex(account.address[2:]): bytes.fromhex(account.key[2:]) for account in accounts}
        self._signers: dict[bytes, PrivateKey] = {}
        self._sending: dict[tuple[int, bytes | None], trio.Lock] = {}
        """One lock per shard and test account, and one per shard for all other senders. Its holder takes the next nonce."""

    def adapt(self, methods: dict[str, Method]) -> dict[str, Method]:
        """Add the account and signing methods to a shard's JSON-RPC methods. Return the beacon chain's methods unchanged."""
        if "eth_sendTransaction" not in methods:
            return methods
        return methods | {
            **{name: replace(methods[name], handler=partial(self.call, methods[name].handler)) for name in _CALLS},
            "eth_accounts": Method(self.accounts),
            "eth_requestAccounts": Method(self.accounts),
            "eth_sendTransaction": Method(self.send_transaction, 1),
            "eth_sendTransactionSync": Method(partial(controls.send_and_wait, self.send_transaction), 1),
            "eth_fillTransaction": Method(partial(self.fill, methods["eth_fillTransaction"].handler), 1),
            "eth_signTransaction": Method(self.sign_unsent, 1),
            "eth_sign": Method(self.sign, 2),
            "personal_sign": Method(self.personal_sign, 2, 1),
            "eth_signTypedData_v4": Method(self.sign_typed_data, 2),
        }

    async def accounts(self, context: Context, arguments: list[object]) -> object:
        """eth_accounts: Lists the test accounts and, unless the client is Hardhat, the impersonated accounts."""
        impersonated = [] if hardhat.is_hardhat(context) else context.backend.controls.impersonated.listed()
        return [data(address) for address in dict.fromkeys([*self._keys, *impersonated])]

    async def send_transaction(self, context: Context, arguments: list[object]) -> object:
        """eth_sendTransaction: Sends a transaction of a test account or an impersonated account, and returns its hash."""
        arguments = [self._with_sender(arguments[0])]
        sender = controls.parse_sender(arguments[0])
        if sender not in self._keys:
            if sender not in context.backend.controls.impersonated:
                raise _locked(sender, "call anvil_impersonateAccount first, or sign the transaction and use eth_sendRawTransaction")
            async with self._turn(context.chain, None):
                return await controls.send_transaction(context, arguments)
        async with self._turn(context.chain, sender):
            wanted = await _complete(context, arguments[0])
            try:
                sent = await context.shard().submit(_encode(wanted, context.chain_id, self._signer(sender)))
            except InvalidTransaction as error:
                if error.reason is not TransactionReason.SENDER_HAS_CODE:
                    raise
                # geth's dialect rejects a signed transaction from an account with code (EIP-3607), but not an unsigned one.
                sent = await context.backend.controls.send(context.chain, wanted, impersonates=True)
        return await hardhat.hash_or_failure(context, sent)

    @asynccontextmanager
    async def _turn(self, shard: int, sender: bytes | None) -> AsyncIterator[None]:
        """Hold a sender's lock. A free lock is taken without yielding, so that no later request of another sender overtakes this one."""
        lock = self._sending.setdefault((shard, sender), trio.Lock())
        try:
            lock.acquire_nowait()
        except trio.WouldBlock:
            await lock.acquire()
        try:
            yield
        finally:
            lock.release()

    async def sign_unsent(self, context: Context, arguments: list[object]) -> object:
        """eth_signTransaction: Signs a test account's transaction and returns its bytes, without sending it."""
        signer = self._signer(controls.parse_sender(arguments[0]))
        return data(_encode(await _complete(context, arguments[0]), context.chain_id, signer))

    async def sign(self, context: Context, arguments: list[object]) -> object:
        """eth_sign: Signature of a test account over a message with the prefix of EIP-191."""
        return self._sign_message(parse_address(arguments[0], "argument 0"), parse_data(arguments[1], "argument 1"))

    async def personal_sign(self, context: Context, arguments: list[object]) -> object:
        """personal_sign: As eth_sign, with the message first. A message without `0x` is text."""
        given = arguments[0]
        message = given.encode() if isinstance(given, str) and not given.startswith("0x") else parse_data(given, "argument 0")
        return self._sign_message(parse_address(arguments[1], "argument 1"), message)

    async def sign_typed_data(self, context: Context, arguments: list[object]) -> object:
        """eth_signTypedData_v4: Signature of a test account over EIP-712 data, given as an object or as JSON text."""
        signer = self._signer(parse_address(arguments[0], "argument 0"))
        given = arguments[1]
        text = given.encode() if isinstance(given, str) else msgspec.json.encode(given)
        if len(text) > TYPED_DATA_BYTES_MAX or exceeds_depth(text, TYPED_DATA_NESTING_MAX):
            raise invalid_params(f"invalid argument 1: typed data exceeds {TYPED_DATA_BYTES_MAX} bytes or depth {TYPED_DATA_NESTING_MAX}")
        return _signature(signer, await trio.to_thread.run_sync(typed_data.digest, text))

    async def fill(self, plain: Handler, context: Context, arguments: list[object]) -> object:
        """eth_fillTransaction: Fills in a transaction's missing fields, and its sender as eth_sendTransaction does."""
        return await plain(context, [self._with_sender(arguments[0])])

    async def call(self, plain: Handler, context: Context, arguments: list[object]) -> object:
        """Serve a simulated call. For Hardhat, the first test account takes the place of a missing sender."""
        return await plain(context, [self._with_sender(arguments[0]), *arguments[1:]] if hardhat.is_hardhat(context) else arguments)

    def _with_sender(self, fields: object) -> object:
        """Return a transaction object with the first test account in place of a missing sender, as in anvil and Hardhat."""
        if DIALECT.get() is Dialect.GETH or not self._keys:
            return fields
        return {"from": data(next(iter(self._keys)))} | parse_call_object(fields, "argument 0")

    def _sign_message(self, address: bytes, message: bytes) -> str:
        return _signature(self._signer(address), keccak256(b"\x19Ethereum Signed Message:\n%d%b" % (len(message), message)))

    def _signer(self, address: bytes) -> PrivateKey:
        if address not in self._keys:
            raise _locked(address, "the node lacks this account's key, so sign in your wallet or library")
        if address not in self._signers:
            self._signers[address] = PrivateKey(self._keys[address])
        return self._signers[address]


async def _complete(context: Context, fields: object) -> UnsignedTransaction:
    """Parse a transaction object, and fill in its missing gas, fees and nonce."""
    wanted = await controls.prepare_transaction(context, fields)
    return wanted if wanted.nonce is not None else replace(wanted, nonce=await context.shard().pending_nonce(wanted.sender))


def _locked(address: bytes, remedy: str) -> RpcError:
    return RpcError(SERVER, f"unknown account: {data(address)} is not a test account: {remedy}")


def _signature(signer: PrivateKey, digest: bytes) -> str:
    signature = signer.sign_recoverable(digest, hasher=None)
    return data(signature[:64] + bytes([signature[64] + _V_OFFSET]))


def _encode(wanted: UnsignedTransaction, chain_id: int, signer: PrivateKey) -> bytes:
    assert wanted.nonce is not None
    return encode_signed(
        signer,
        chain_id=chain_id,
        nonce=wanted.nonce,
        fee=wanted.fee,
        tip=wanted.tip,
        gas=wanted.gas,
        to=wanted.to,
        value=wanted.value,
        data=wanted.data,
        access_list=wanted.access_list,
        authorizations=wanted.authorizations,
        is_typed=wanted.is_typed,
    )
