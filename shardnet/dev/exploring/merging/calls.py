"""Watches the calls of one transaction, delivery or `eth_call` for reads of what the keys have forgotten."""

from __future__ import annotations

from collections import Counter
from functools import cache

from primitives.hashing import keccak256
from shard.contracts import OUTBOX
from shard.engine.state.account import EMPTY_ACCOUNT
from shard.engine.state.accounts import Accounts
from shardnet.client.abis.adapters import kit_contracts
from shardnet.dev.exploring.merging.ledger import Ledger

HARMLESS = frozenset(
    """
    EMPTY_PAYLOAD_HASH HAS_RELAYER_GAS JOB_GAS_MAX MODULE_GAS_MAX NIL_PAYLOAD_HASH PACKAGE_VERSION PAYLOAD_BYTES_MAX RELAYER VERSION
    arrive proceed idOf missingParts sentParts standard jobGas sendMessage supportsAttribute

    dispatch quoteDispatch defaultHook defaultIsm requiredHook recipientIsm deployedBlock isRemoteDomain localDomain nonce owner
    beneficiary claim count destinationGasConfigs destinationGasLimit getExchangeRateAndGasPrice hook hookType interchainSecurityModule
    mailbox moduleType payForGas quoteGasPayment supportsMetadata

    send quote sendCompose composeQueue eid isSupportedEid lzToken nativeToken nextGuid outboundNonce inboundNonce lazyInboundNonce
    initializable verifiable isSendingMessage getSendContext delegates setDelegate getConfig setConfig blockedLibrary defaultSendLibrary
    defaultReceiveLibrary defaultReceiveLibraryTimeout getSendLibrary getReceiveLibrary getRegisteredLibraries isDefaultSendLibrary
    isRegisteredLibrary isValidReceiveLibrary receiveLibraryTimeout setSendLibrary setReceiveLibrary setReceiveLibraryTimeout
    messageLibType version executorConfigs fees getAppUlnConfig getExecutorConfig getUlnConfig dstConfig getFee
    """.split()
)
"""The functions of the adapters and their parts that anybody may call, because they show and use nothing that a key forgets."""
_READS_ATTESTATIONS = ("LayerZeroReceiveLibrary", "verifiable")
"""The exception to `HARMLESS`. The endpoint has a harmless function of the same name."""
_NO_JOBS_BYTES = 64
"""The size of an empty result of `pendingJobs`, which shows nothing that was forgotten."""
_MODULE_CALLS = {keccak256(each)[:4] for each in (b"verify(bytes,bytes)", b"route(bytes)", b"modulesAndThreshold(bytes)")}
"""The calls in which a strict mailbox passes a whole message, with its nonce, to a security module."""
_FULL_GAS = {keccak256(b"verifyJob(bytes,address)")[:4]: 3_000_000, keccak256(b"commitVerification(bytes,bytes32)")[:4]: 2_000_000}
"""The calls in which a strict adapter consults an application before its job, and the gas that they get if the transaction has enough.
Otherwise they get what is left of an estimate, which depends on the job's place in the adapter's list."""
_OUTBOX_SEND = keccak256(b"send(uint32,address,uint256,uint64,address,bytes)")[:4]
_POOL_EMPTY = keccak256(b"PoolEmpty(uint256,uint256)")[:4]


@cache
def _function_names() -> dict[bytes, str]:
    entries = (each for contract in kit_contracts() for each in contract.entries.items())
    return {selector: found[0]["name"] for (kind, selector), found in entries if kind == "function"}


class CallWatch:
    """The `FrameTracer` of one outermost message. Report that message's own frame too, and call `finish` at the end."""

    def __init__(self, ledger: Ledger) -> None:
        self._ledger = ledger
        self._forgetting = ledger.forgetting
        self._frames: list[str | None] = []
        """For each open frame, its function if it is a call from outside to an adapter or one of its parts."""
        self._fees = Counter[bytes]()
        """The wei that each adapter has paid from its pool."""
        self._loaded_blobs: set[bytes] = set()
        """The addresses in `Ledger.blobs` that only an adapter has accessed."""
        self._created: set[bytes] = set()

    def open_frame(self, *, kind: str, sender: bytes, to: bytes, value: int, gas: int, data: bytes) -> None:
        self._ledger.footprint.calls.add((sender, to))
        owners = self._ledger.owners
        selector = bytes(data[:4])
        function = None
        if kind in ("CREATE", "CREATE2"):
            self._created.add(to)
        else:
            self._ledger.note_use(to)
        # An `eth_call` may name any sender, so the outermost call always comes from outside.
        if to in owners and (not self._frames or owners.get(sender) is not owners[to]) and kind != "DELEGATECALL":
            if selector and (self._frames or not self._ledger.is_scheduling):
                function = _function_names().get(selector, "an unknown function")
                self._note_call(function, owners[to].parts.get(to))
        elif sender in self._ledger.adapters and to not in owners:
            if to == OUTBOX and selector == _OUTBOX_SEND:
                self._fees[sender] += value
            elif selector in _MODULE_CALLS:
                self._forgetting.remember_identities("an application has its own security module, which sees the nonces of messages")
        elif self._ledger.is_scheduling and sender in self._ledger.adapters and gas < _FULL_GAS.get(selector, 0):
            self._forgetting.remember_all("the block gas limit is so low that the gas of a job on a strict adapter must be estimated")
        self._frames.append(function)

    def close_frame(self, gas_used: int, error: type[Exception] | None, output: bytes) -> None:
        self._ledger.footprint.has_failed_call |= error is not None
        function = self._frames.pop()
        if function == "pendingJobs" and (error is not None or len(output) > _NO_JOBS_BYTES):
            self._forgetting.remember_all("a contract, step or check lists the jobs while some are pending")
        elif error is not None and output[:4] == _POOL_EMPTY:
            self._forgetting.remember_all("an adapter's pool runs out of coins")

    def note_address(self, address: bytes, accessor: bytes | None) -> None:
        """Note an account that an instruction has accessed. Even the price of that access shows whether it holds the running job."""
        self._ledger.footprint.accounts.add(address)
        if accessor not in self._ledger.adapters:
            self._ledger.note_use(address)
        elif address in self._ledger.blobs:
            self._loaded_blobs.add(address)

    def finish(self, accounts: Accounts) -> None:
        """Check what only the whole message shows."""
        for address in self._loaded_blobs - self._created:
            if not accounts.get_code(address):  # The adapter has looked for an application there.
                self._ledger.note_use(address)
        for address, fees in self._fees.items():
            # A block has one transaction or delivery, so its first state is that before the message.
            balance = (accounts.before.get(address, accounts.get(address)) or EMPTY_ACCOUNT).balance
            reserved = accounts.peek_storage(address).stored_word(self._ledger.adapters[address].slots["reserved"])
            self._forgetting.note_spare((self._ledger.shard, address), balance - reserved - fees)

    def unfunded(self, *, kind: str, sender: bytes, to: bytes, value: int, gas: int, data: bytes) -> None:
        self._forgetting.note_spare((self._ledger.shard, sender), -1)

    def log(self, address: bytes, topics: tuple[int, ...], data: bytes) -> None:
        pass

    def destroyed(self, address: bytes, beneficiary: bytes, balance: int) -> None:
        pass

    def _note_call(self, function: str, part: str | None) -> None:
        self._ledger.footprint.functions.add(function)
        is_harmless = function in HARMLESS and (part, function) != _READS_ATTESTATIONS
        if not is_harmless and function != "pendingJobs":
            self._forgetting.remember_all(f"a contract, step or check calls {function} on an adapter")
