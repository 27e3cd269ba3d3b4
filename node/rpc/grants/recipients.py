"""Finds out whether a recipient takes the faucet's coins: by a simulation before the transfer, and by its receipt afterwards.

Only a recipient that runs code can reject coins. Other grants are not simulated, so they never queue behind clients' slow calls.
"""

from __future__ import annotations

from collections import deque

import trio
from eth_utils.address import to_checksum_address

from node.backend.interface import RpcObserver
from node.rpc.errors import BUSY, SERVER, RpcError
from node.rpc.grants.access import FaucetShard
from node.rpc.grants.transfers import TIP_WEI, Grant, Payer
from node.rpc.limits import FAUCET_SIMULATIONS_MAX, FAUCET_WINDOW_SECONDS
from primitives.support.texts import printable

_RESERVED_ADDRESSES = 2**16
"""Precompiles have addresses below this number. They run without stored code."""
_CAUSE_CHARACTERS = 200
_REMEDY = "name an account that accepts coins"


class RecipientCheck:
    """Simulates grants at a limited rate. A refused grant costs no allowance, so the rate of grants does not bound this work."""

    def __init__(self, observe: RpcObserver) -> None:
        self._observe = observe
        self._simulated: deque[float] = deque(maxlen=FAUCET_SIMULATIONS_MAX)
        """The times of the latest simulations, oldest first."""

    async def require_acceptance(self, shard: FaucetShard, payer: Payer, grant: Grant) -> None:
        """Raise `RpcError` if a grant's transfer would fail after the pooled transactions, or if too many grants were simulated."""
        grant.is_for_contract = grant.is_for_contract or await shard.has_code(grant.address)
        if not grant.is_for_contract and int.from_bytes(grant.address, "big") >= _RESERVED_ADDRESSES:
            return
        self._count()
        gas = await payer.gas_limit(shard, grant)
        if (failure := await shard.simulate(grant.address, gas, TIP_WEI)) is not None:
            cause = printable(failure[:_CAUSE_CHARACTERS])
            recipient = to_checksum_address(grant.address)
            raise RpcError(SERVER, f"{recipient} does not accept the faucet's transfer with {gas:,} gas ({cause}): {_REMEDY}")

    def _count(self) -> None:
        now = trio.current_time()
        if len(self._simulated) == FAUCET_SIMULATIONS_MAX and self._simulated[0] > now - FAUCET_WINDOW_SECONDS:
            self._observe.limit_hit("faucet_simulations_max")
            rate = f"{FAUCET_SIMULATIONS_MAX} requests for contracts per {FAUCET_WINDOW_SECONDS:g} s"
            raise RpcError(BUSY, f"busy: the faucet reached its limit of {rate}, try again later")
        self._simulated.append(now)


def require_success(grant: Grant) -> None:
    """Raise `RpcError` if a grant's transfer is known to have failed in its block."""
    if grant.has_failed and grant.transfer is not None:
        problem = f"{to_checksum_address(grant.address)} got no coins, because the transfer 0x{grant.transfer.hash.hex()} failed"
        raise RpcError(SERVER, f"{problem} in its block: {_REMEDY}")
