"""Devnet methods that change state or time, such as dev_setBalance and dev_revert, with their anvil and hardhat aliases.

They need a single-node devnet (docs/contributing/decisions/development-controls.md).
"""

from __future__ import annotations

from node.backend.controls_interface import UnsignedTransaction
from node.rpc.context import Context, Handler
from node.rpc.declarations import dev_method
from node.rpc.dialects import DIALECT, Dialect
from node.rpc.errors import REVERTED, Halted, RpcError, invalid_params
from node.rpc.methods.dev import hardhat
from node.rpc.methods.dev.control_helpers import controls_of, parse_number, shard_of
from node.rpc.methods.eth.execution import TIP_DEFAULT_WEI
from node.rpc.methods.eth.filling import estimate_for_filling
from node.rpc.methods.eth.sending import wait_for_receipt
from node.rpc.params.calls import parse_call, parse_call_object, parse_numbers, respell_call
from node.rpc.params.forms import data, parse_address, parse_bool, parse_data, parse_object, parse_slot
from node.rpc.pending import read_block
from primitives.headers import ShardHeader
from shard.operations import Operation, OperationKind
from shard.views import small


@dev_method("dev_increaseTime(seconds) -> string", is_everywhere=True, aliases="anvil_increaseTime evm_increaseTime")
async def increase_time(context: Context, arguments: list[object]) -> object:
    """Moves the clock of all chains forward, and returns the clock's total offset in seconds."""
    ahead = await controls_of(context).increase_time(parse_number(arguments[0], "argument 0"))
    return hex(ahead)


@dev_method(
    "dev_setNextBlockTimestamp(timestamp) -> boolean", is_everywhere=True, aliases="anvil_setNextBlockTimestamp evm_setNextBlockTimestamp"
)
async def set_next_timestamp(context: Context, arguments: list[object]) -> object:
    """Sets the timestamp of the shard's next block. All chains share one clock, which then continues from that time."""
    await controls_of(context).set_next_timestamp(shard_of(context), parse_number(arguments[0], "argument 0"))
    return True


@dev_method("dev_snapshot() -> string", is_everywhere=True, aliases="anvil_snapshot evm_snapshot")
async def snapshot(context: Context, arguments: list[object]) -> object:
    """Saves the state of all chains and returns the snapshot's id."""
    return hex(await controls_of(context).snapshot())


@dev_method("dev_revert(number) -> boolean", is_everywhere=True, aliases="anvil_revert evm_revert")
async def revert(context: Context, arguments: list[object]) -> object:
    """Restores a snapshot on all chains; `false` if there is none with this id."""
    return await controls_of(context).revert(parse_number(arguments[0], "argument 0"))


@dev_method("dev_settle() -> boolean", is_everywhere=True)
async def settle(context: Context, arguments: list[object]) -> object:
    """Waits until all cross-shard messages, refunds and callbacks have run. If automine is off, mines the blocks that deliver them."""
    await controls_of(context).settle()
    return True


@dev_method("dev_jumpEpoch() -> string", is_everywhere=True)
async def jump_epoch(context: Context, arguments: list[object]) -> object:
    """Produces the epoch's remaining beacon blocks and returns the new epoch."""
    return hex(await controls_of(context).jump_epoch())


async def _operate(context: Context, operation: Operation) -> object:
    await controls_of(context).operate(context.chain, operation)
    return True


@dev_method("dev_setBalance(address, amount) -> boolean", aliases="anvil_setBalance hardhat_setBalance")
async def set_balance(context: Context, arguments: list[object]) -> object:
    """Sets the balance of an account, in wei."""
    address = parse_address(arguments[0], "argument 0")
    value = parse_number(arguments[1], "argument 1", 256)
    return await _operate(context, Operation(OperationKind.BALANCE, address, value))


@dev_method("dev_setNonce(address, nonce) -> boolean", aliases="anvil_setNonce evm_setAccountNonce hardhat_setNonce")
async def set_nonce(context: Context, arguments: list[object]) -> object:
    """Sets the nonce of an account. Only `shardnet-anvil` can lower it."""
    address = parse_address(arguments[0], "argument 0")
    value = parse_number(arguments[1], "argument 1")
    return await _operate(context, Operation(OperationKind.NONCE, address, value))


@dev_method("dev_setCode(address, data) -> boolean", aliases="anvil_setCode hardhat_setCode")
async def set_code(context: Context, arguments: list[object]) -> object:
    """Sets the code of an account."""
    address = parse_address(arguments[0], "argument 0")
    code = parse_data(arguments[1], "argument 1")
    return await _operate(context, Operation(OperationKind.CODE, address, code=code))


@dev_method("dev_setStorageAt(address, slot, word) -> boolean", aliases="anvil_setStorageAt hardhat_setStorageAt")
async def set_storage_at(context: Context, arguments: list[object]) -> object:
    """Sets a storage word of an account."""
    address = parse_address(arguments[0], "argument 0")
    slot = parse_slot(arguments[1], "argument 1")
    word = int.from_bytes(parse_data(arguments[2], "argument 2", 32, "a word"), "big")
    return await _operate(context, Operation(OperationKind.STORAGE, address, word, slot=slot))


@dev_method("dev_impersonateAccount(address) -> boolean", is_control=False, aliases="anvil_impersonateAccount hardhat_impersonateAccount")
async def impersonate(context: Context, arguments: list[object]) -> object:
    """Accepts unsigned transactions from an account or contract."""
    address = parse_address(arguments[0], "argument 0")
    controls_of(context).impersonated.add(address)
    return True


@dev_method(
    "dev_stopImpersonatingAccount(address) -> boolean",
    is_control=False,
    aliases="anvil_stopImpersonatingAccount hardhat_stopImpersonatingAccount",
)
async def stop_impersonating(context: Context, arguments: list[object]) -> object:
    """Stops accepting unsigned transactions from an account."""
    address = parse_address(arguments[0], "argument 0")
    controls_of(context).impersonated.remove(address)
    return True


@dev_method("dev_autoImpersonateAccount(enabled) -> boolean", is_control=False, aliases="anvil_autoImpersonateAccount")
async def impersonate_everyone(context: Context, arguments: list[object]) -> object:
    """Turns impersonation of all accounts on or off."""
    wanted = parse_bool(arguments[0], "argument 0")
    controls_of(context).impersonated.everyone = wanted
    return True


@dev_method("eth_sendTransaction(call) -> string", is_control=False)
async def send_transaction(context: Context, arguments: list[object]) -> object:
    """Adds an unsigned transaction of an impersonated account to the pool and returns its hash."""
    controls_of(context).impersonated.require(parse_sender(arguments[0]))
    return await hardhat.hash_or_failure(context, await _send(context, arguments[0]))


@dev_method("anvil_reorg(depth, pairs) -> null")
async def reorg(context: Context, arguments: list[object]) -> object:
    """Replaces the shard's last `depth` blocks (`shardnet dev` only). `pairs` lists [transaction, index of its new block]."""
    depth = parse_number(arguments[0], "argument 0")
    pairs = arguments[1]
    controls = controls_of(context)
    if not isinstance(pairs, list) or not all(isinstance(pair, list) and len(pair) == 2 for pair in pairs):
        raise invalid_params("invalid argument 1: want an array of [transaction, block index] pairs")
    by_block: dict[int, list[object]] = {}
    for transaction, index in pairs:
        by_block.setdefault(parse_number(index, "argument 1, block index"), []).append(transaction)
    if max(by_block, default=-1) >= depth:
        raise invalid_params(f"invalid argument 1: block index {max(by_block)} is too high, want less than the reorg depth ({depth})")

    async def fill(index: int) -> None:
        for transaction in by_block.get(index, ()):
            if isinstance(transaction, dict):
                await send_unsigned(context, [transaction])
            else:
                await context.shard().submit(parse_data(transaction, "argument 1, transaction"))

    if depth:
        await controls.roll_back(context.chain, depth, fill)
    return None


@dev_method("eth_sendUnsignedTransaction(call) -> string", is_control=False)
async def send_unsigned(context: Context, arguments: list[object]) -> object:
    """Like `eth_sendTransaction`, but the sender can be any account, without impersonating it first."""
    controls_of(context).impersonated.require_unprotected(parse_sender(arguments[0]))
    return data(await _send(context, arguments[0], impersonates=True))


async def _send(context: Context, fields: object, *, impersonates: bool = False) -> bytes:
    return await controls_of(context).send(context.chain, await prepare_transaction(context, fields), impersonates=impersonates)


@dev_method("eth_sendTransactionSync(call) -> object", is_control=False, reads_history=False)
async def send_sync(context: Context, arguments: list[object]) -> object:
    """As `eth_sendTransaction`, but returns the receipt."""
    return await send_and_wait(send_transaction, context, arguments)


async def send_and_wait(send: Handler, context: Context, arguments: list[object]) -> object:
    """Send a transaction, wait until it is mined, and return its receipt. `send` is the handler of eth_sendTransaction."""
    return await wait_for_receipt(context, parse_data(await send(context, arguments), "the hash"))


def parse_sender(value: object) -> bytes:
    """Return the address in the field `from` of a transaction object."""
    fields = respell_call(parse_object(value, "argument 0", "a call object"), "argument 0")
    if "from" not in fields:
        raise invalid_params('invalid argument 0: the transaction has no "from" field')
    return parse_address(fields["from"], "argument 0, field from")


async def prepare_transaction(context: Context, value: object) -> UnsignedTransaction:
    """Parse a transaction object, and fill in its missing fees and gas. A missing nonce stays None."""
    base_fee = context.shard().heads().next_base_fee
    fields = parse_call_object(value, "argument 0")
    request = parse_call(fields, "argument 0", context.chain_id, base_fee)
    given = parse_numbers(fields, "argument 0")
    tip = None
    if (fee := given.get("gasPrice")) is None:
        tip = given.get("maxPriorityFeePerGas", min(TIP_DEFAULT_WEI, given.get("maxFeePerGas", TIP_DEFAULT_WEI)))
        fee = given.get("maxFeePerGas", 2 * base_fee + tip)
    gas = await _gas_for(context, fields) if request.gas is None else request.gas
    return UnsignedTransaction(
        sender=request.sender,
        to=request.to,
        value=small(request.value),
        data=request.data,
        gas=gas,
        fee=fee,
        tip=tip,
        nonce=given.get("nonce"),
        access_list=request.access_list,
        authorizations=request.authorizations,
        is_typed=fields.get("accessList") is not None,
    )


async def _gas_for(context: Context, fields: dict[str, object]) -> int:
    """Estimate a transaction's gas. anvil and Hardhat 2 mine a transaction that fails, so for them it gets the highest allowed gas."""
    try:
        return await estimate_for_filling(context, fields, checks_fees=DIALECT.get() is Dialect.GETH)
    except RpcError as error:
        mines_failures = DIALECT.get() is Dialect.ANVIL or hardhat.fails_like_hardhat_2()
        if not (mines_failures and (error.code == REVERTED or isinstance(error, Halted))):
            raise
    block = await read_block(context, "pending")
    assert block is not None, "a development chain has a pending block"
    header = ShardHeader.decode(block.header)
    chain = context.chain_config
    return min(header.gas_limit, chain.transaction_gas_max(chain.fork_at(header.timestamp, header.version)))
