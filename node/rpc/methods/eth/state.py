"""The eth_* methods for chain id, sync status, accounts, code, storage and their Merkle proofs."""

from __future__ import annotations

from node.executors.requests.calls import PendingAccounts, PendingStorage, Proof, StorageWords
from node.executors.requests.reads import Account, Header, Storage
from node.rpc.context import Context
from node.rpc.declarations import Cost, Forwarding, shard_method
from node.rpc.dialects import DIALECT, Dialect
from node.rpc.errors import RpcError, header_not_found, invalid_params, require_block
from node.rpc.history import first_block
from node.rpc.limits import PROOF_SLOTS_MAX, STORAGE_VALUES_MAX
from node.rpc.params.forms import data, parse_address, parse_array, parse_block, parse_object, parse_slot, quantity
from node.rpc.pending import is_pending, next_block_to_read, read_code
from node.rpc.replays import replay_fields
from primitives.errors import Busy, InvalidControl
from primitives.headers import EMPTY_CODE_HASH, EMPTY_TRIE_ROOT, ShardHeader
from primitives.types import ZERO_ROOT
from shard.results import NEEDS_REBUILD
from shard.views import BlockSelector, NextBlock, big, small

_WORD_CHARACTERS = 66


@shard_method("eth_chainId() -> string", forwarding=Forwarding.NEVER)
async def chain_id(context: Context, arguments: list[object]) -> object:
    """Chain id."""
    return hex(context.chain_id)


@shard_method("eth_blockNumber() -> string")
async def block_number(context: Context, arguments: list[object]) -> object:
    """Height of `latest`."""
    return hex(context.shard().heads().latest.number)


@shard_method("eth_syncing() -> boolean|object")
async def syncing(context: Context, arguments: list[object]) -> object:
    """Starting, current and highest block while the node catches up, otherwise `false`."""
    current = context.shard().heads().latest.number
    if context.cache.starting_block is None:
        context.cache.starting_block = current
    if context.backend.is_ready():
        return False
    recorded = context.backend.beacon_head().crosslinks[context.chain].block.number
    highest = max(current, recorded, context.backend.claimed_height(context.chain))
    blocks = {"startingBlock": context.cache.starting_block, "currentBlock": current, "highestBlock": highest}
    return {name: hex(number) for name, number in blocks.items()} | replay_fields(context.backend)


@shard_method("eth_capabilities() -> object")
async def capabilities(context: Context, arguments: list[object]) -> object:
    """Newest block, and how far back this node can serve state, transactions, logs, receipts and proofs."""
    shard = context.shard()
    latest = shard.heads().latest
    first = await first_block(shard)
    # The state just before the first stored block is available too.
    oldest = {"state": max(0, first - 1), "tx": first, "logs": first, "receipts": first, "blocks": first, "stateproofs": max(0, first - 1)}
    held = {name: {"disabled": False, "oldestBlock": hex(number)} for name, number in oldest.items()}
    return {"head": {"number": hex(latest.number), "hash": data(latest.hash)}} | held


@shard_method("eth_accounts() -> array")
async def accounts(context: Context, arguments: list[object]) -> object:
    """The impersonated accounts. `shardnet dev` also lists its test accounts. A regular node holds no user keys."""
    try:
        return [data(address) for address in context.backend.controls.impersonated.listed()]
    except InvalidControl:
        return []


async def get_many_balances(context: Context, calls: list[list[object]]) -> list[object]:
    """Handle several eth_getBalance calls with one read from the shard."""
    results: list[object] = []
    wanted: dict[int, tuple[BlockSelector, bytes]] = {}
    for i, arguments in enumerate(calls):
        results.append(None)
        try:
            address = parse_address(arguments[0], "argument 0")
            wanted[i] = parse_block(arguments[1], "argument 1"), address
        except RpcError as error:
            results[i] = error
    places = [i for i in wanted if is_pending(calls[i][1])]
    if places and (pending := next_block_to_read(context, "pending")) is not None:
        for i, balance in zip(places, await _pending_balances(context, pending, [wanted.pop(i)[1] for i in places]), strict=True):
            results[i] = balance
    for i, account in zip(wanted, await context.shard().accounts(list(wanted.values())), strict=True):
        results[i] = header_not_found() if account is None else quantity(account.balance)
    return results


@shard_method("eth_getBalance(address, block?) -> string", many=get_many_balances)
async def get_balance(context: Context, arguments: list[object]) -> object:
    """Balance in wei."""
    address = parse_address(arguments[0], "argument 0")
    selector = parse_block(arguments[1], "argument 1")
    if (pending := next_block_to_read(context, arguments[1])) is not None:
        return (await _pending_balances(context, pending, [address]))[0]
    account = require_block(await context.shard().request(Account(selector, address)))
    return quantity(account.balance)


async def _pending_balances(context: Context, block: NextBlock, addresses: list[bytes]) -> list[str]:
    return [quantity(account.balance) for account in await context.execute(PendingAccounts(block, tuple(addresses)))]


@shard_method("eth_getTransactionCount(address, block?) -> string")
async def get_transaction_count(context: Context, arguments: list[object]) -> object:
    """Nonce; with `pending` it includes the pool's executable transactions."""
    address = parse_address(arguments[0], "argument 0")
    selector = parse_block(arguments[1], "argument 1")
    if is_pending(arguments[1]):
        return hex(await context.shard().pending_nonce(address))
    account = require_block(await context.shard().request(Account(selector, address)))
    return hex(account.nonce)


@shard_method("eth_getCode(address, block?) -> string")
async def get_code(context: Context, arguments: list[object]) -> object:
    """Code of an account, `0x` if it has none."""
    address = parse_address(arguments[0], "argument 0")
    selector = parse_block(arguments[1], "argument 1")
    return data(await read_code(context, address, selector, arguments[1]))


@shard_method("eth_getStorageAt(address, slot, block?) -> string")
async def get_storage_at(context: Context, arguments: list[object]) -> object:
    """Storage word of 32 bytes."""
    address = parse_address(arguments[0], "argument 0")
    slot = parse_slot(arguments[1], "argument 1")
    selector = parse_block(arguments[2], "argument 2")
    if (pending := next_block_to_read(context, arguments[2])) is not None:
        return (await _pending_words(context, pending, {address: [slot]}))[data(address)][0]
    return (await _read_words(context, selector, address, [slot]))[0]


async def _read_words(context: Context, selector: BlockSelector, address: bytes, slots: list[int]) -> list[str]:
    """Return storage words of one account. If that is slow, read them all in one call, which has the limits of `eth_call`."""
    try:
        return [data(require_block(await context.shard().request(Storage(selector, address, big(slot))))) for slot in slots]
    except Busy as error:
        if error.limit != NEEDS_REBUILD:
            raise
    return [data(word) for word in require_block(await context.execute(StorageWords(selector, address, tuple(map(big, slots)))))]


async def _pending_words(context: Context, block: NextBlock, wanted: dict[bytes, list[int]]) -> dict[str, list[str]]:
    pairs = tuple((address, big(slot)) for address, slots in wanted.items() for slot in slots)
    words = iter(await context.execute(PendingStorage(block, pairs)))
    return {data(address): [data(next(words)) for _ in slots] for address, slots in wanted.items()}


def _slots_by_address(value: object) -> dict[bytes, list[int]]:
    where = "argument 0"
    wanted: dict[bytes, list[int]] = {}
    count = 0
    for key, listed in parse_object(value, where, "an object that maps addresses to arrays of storage keys").items():
        address = parse_address(key, f"{where}, key")
        slots = parse_array(listed, f"{where}, field {data(address)}", "an array of storage keys")
        count += len(slots)
        if count > STORAGE_VALUES_MAX:
            raise invalid_params(f"too many slots (max {STORAGE_VALUES_MAX})")
        wanted[address] = [parse_slot(slot, f"{where}, field {data(address)}[{i}]") for i, slot in enumerate(slots)]
    if not count:
        raise invalid_params("empty request")
    return wanted


@shard_method("eth_getStorageValues(slotsByAddress, block?) -> object")
async def get_storage_values(context: Context, arguments: list[object]) -> object:
    """Storage words of several accounts at one block."""
    wanted = _slots_by_address(arguments[0])
    shard = context.shard()
    selector = parse_block(arguments[1], "argument 1")
    if (pending := next_block_to_read(context, arguments[1])) is not None:
        return await _pending_words(context, pending, wanted)
    header = require_block(await shard.request(Header(selector)))
    number = ShardHeader.decode(header).number
    return {data(address): await _read_words(context, number, address, slots) for address, slots in wanted.items()}


def _keys(value: object, where: str) -> list[tuple[str, int]]:
    """Parse storage keys. Return each as a pair: the string to echo in the response, and the key's numeric value."""
    items = parse_array(value, where, "an array of storage keys")
    if len(items) > PROOF_SLOTS_MAX:
        raise invalid_params(f"too many slots (max {PROOF_SLOTS_MAX})")
    keys = []
    for i, item in enumerate(items):
        slot = parse_slot(item, f"{where}[{i}]")
        # As in geth, a 32-byte key is echoed in full and a shorter one as a quantity.
        is_whole = len(str(item)) >= _WORD_CHARACTERS - 1  # An odd number of digits is padded to whole bytes.
        keys.append((f"0x{slot:064x}" if is_whole and str(item).startswith("0x") else hex(slot), slot))
    return keys


@shard_method("eth_getProof(address, keys, block?) -> object", cost=Cost.QUEUED)
async def get_proof(context: Context, arguments: list[object]) -> object:
    """Account and storage words with Merkle proofs (EIP-1186)."""
    address = parse_address(arguments[0], "argument 0")
    keys = _keys(arguments[1], "argument 1")
    selector = parse_block(arguments[2], "argument 2")
    proof = require_block(await context.execute(Proof(selector, address, tuple(big(slot) for _, slot in keys))))
    is_missing = (proof.nonce, small(proof.balance), proof.code_hash, proof.storage_root) == (0, 0, EMPTY_CODE_HASH, EMPTY_TRIE_ROOT)
    has_zero_hashes = is_missing and DIALECT.get() is not Dialect.ANVIL
    return {
        "address": data(address),
        "accountProof": [data(node) for node in proof.nodes],
        "balance": quantity(proof.balance),
        "codeHash": data(ZERO_ROOT if has_zero_hashes else proof.code_hash),
        "nonce": hex(proof.nonce),
        "storageHash": data(ZERO_ROOT if has_zero_hashes else proof.storage_root),
        "storageProof": [
            {"key": key, "value": quantity(slot.word), "proof": [data(node) for node in slot.nodes]}
            for (key, _), slot in zip(keys, proof.slots, strict=True)
        ],
    }
