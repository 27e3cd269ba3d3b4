"""Development methods that only report a fact about the node, and that clients of anvil and Hardhat call."""

from __future__ import annotations

from node.rpc.context import Context
from node.rpc.declarations import dev_method
from node.rpc.methods.eth import state


@dev_method("eth_mining() -> boolean", is_control=False)
async def mining(context: Context, arguments: list[object]) -> object:
    """Always `false`, as in Hardhat 2: there is no proof of work."""
    return False


@dev_method("eth_requestAccounts() -> array", is_control=False)
async def request_accounts(context: Context, arguments: list[object]) -> object:
    """The result of `eth_accounts`, for code that expects a wallet."""
    return await state.accounts(context, arguments)


@dev_method("anvil_getGenesisTime() -> integer", is_control=False)
async def genesis_time(context: Context, arguments: list[object]) -> object:
    """Unix time of genesis, or on a fork of the forked block."""
    return context.backend.genesis.timestamp
