"""The JSON-RPC dialects of a development chain, and their error codes (docs/reference/json-rpc.md#dialects)."""

from __future__ import annotations

import logging
from contextvars import ContextVar
from enum import Enum, auto
from functools import cache

from node.rpc.errors import INTERNAL, INVALID_PARAMS, REVERTED, SERVER, Halted, NotFound, Rejected, RpcError
from primitives.support.code_size import CODE_SIZE_ADVICE, CODE_SIZE_ERRORS
from primitives.support.log_events import LogEvent

_LOG = logging.getLogger(__name__)
UNKNOWN_RESOURCE = -32001
"""Error code of EIP-1474 that anvil uses for a missing resource."""
TRANSACTION_REJECTED = -32003
"""Error code of EIP-1474 that anvil uses for a rejected transaction."""
_HASH_CHARACTERS = 66


class Dialect(Enum):
    """The Ethereum node (geth, anvil or Hardhat) whose JSON-RPC behaviour a client expects."""

    GETH = auto()
    ANVIL = auto()
    HARDHAT = auto()


DIALECT = ContextVar("dialect", default=Dialect.GETH)
"""The dialect of the request that is being handled."""
_OF_BOTH = ("rlp", "typed transaction", "chainId does not match")
_INVALID_PARAMS = {
    Dialect.ANVIL: (*_OF_BOTH, "unknown account", "timestamp", "max priority fee"),
    Dialect.HARDHAT: (*_OF_BOTH, "invalid chain id"),
}
"""Beginnings of the messages that have code -32000 in geth, and -32602 in a dialect."""


def choose_dialect(user_agent: bytes, *, is_anvil: bool) -> Dialect:
    """Choose which node's error format to imitate. Hardhat clients get Hardhat's. Others get geth's, or anvil's in anvil mode."""
    return Dialect.HARDHAT if user_agent[:7].lower() == b"hardhat" else Dialect.ANVIL if is_anvil else Dialect.GETH


def advise_on_code_size(error: RpcError) -> None:
    """If an error says that a contract is too large, give it the flags that raise the limit as its advice."""
    if error.message.removeprefix("err: ").startswith(CODE_SIZE_ERRORS):
        error.advice = CODE_SIZE_ADVICE
    if (error.advice or "").endswith(CODE_SIZE_ADVICE):
        _warn_of_code_size()


@cache
def _warn_of_code_size() -> None:
    """Log the flags once per process, because most clients show only an error's message."""
    _LOG.warning(LogEvent("contract_too_large", "a contract is too large: {advice}", advice=CODE_SIZE_ADVICE))


def in_dialect(error: RpcError, method: str, params: object) -> RpcError:
    """Convert a call's error to the code and data that the imitated node (geth, anvil or Hardhat) would return."""
    dialect = DIALECT.get()
    message = error.message
    if dialect is Dialect.GETH or error.code != SERVER:
        return error
    if dialect is Dialect.HARDHAT and isinstance(error, Halted) and not message.startswith("gas required"):
        return RpcError(REVERTED, message, "0x", error.advice)  # Hardhat's matchers rethrow an error without data.
    code = _anvil_code(error, method, params) if dialect is Dialect.ANVIL else _hardhat_code(method)
    if code == SERVER and message.startswith(_INVALID_PARAMS[dialect]):
        code = INVALID_PARAMS
    # Clients would decode any other data, such as a reason's name, as revert data.
    return RpcError(code, message, error.data if (error.data or "").startswith("0x") else None, error.advice)


def _anvil_code(error: RpcError, method: str, params: object) -> int:
    match error:
        case Halted():
            lacks_gas = method in ("eth_estimateGas", "eth_fillTransaction") and error.message.startswith(("out of gas", "gas required"))
            return TRANSACTION_REJECTED if lacks_gas else INTERNAL
        case Rejected() if not error.message.startswith((*_OF_BOTH, "intrinsic gas", "exceeds block gas limit")):
            return TRANSACTION_REJECTED
        case NotFound() if method != "eth_getLogs":
            return UNKNOWN_RESOURCE if isinstance(params, list) and any(map(_is_hash, params[-1:])) else INVALID_PARAMS
        case _:
            return TRANSACTION_REJECTED if method.startswith("eth_send") and error.message.startswith("max priority fee") else SERVER


def _hardhat_code(method: str) -> int:
    return INVALID_PARAMS if method in ("eth_getLogs", "eth_getFilterLogs") else SERVER


def _is_hash(block: object) -> bool:
    return "blockHash" in block if isinstance(block, dict) else isinstance(block, str) and len(block) == _HASH_CHARACTERS
