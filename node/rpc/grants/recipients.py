"""Finds out whether a recipient takes the faucet's coins: by a simulation before the transfer, and by its receipt afterwards.

Only a recipient that runs code can reject coins. Other grants are not simulated, so they never queue behind clients' slow calls.
"""

from __future__ import annotations

from collections import deque
from contextlib import suppress

import trio
from eth_utils.address import to_checksum_address

from node.backend.interface import RpcObserver, ShardBackend
from node.executors.requests.calls import Call, PendingCode
from node.executors.requests.reads import Code
from node.rpc.errors import BUSY, SERVER, RpcError, outcome_error
from node.rpc.grants.transfers import TIP_WEI, Grant, Payer
from node.rpc.limits import FAUCET_SIMULATIONS_MAX, FAUCET_WINDOW_SECONDS
from primitives.dev_accounts import GRANT_WEI
from primitives.errors import Interrupted, InvalidTransaction, Unavailable
from primitives.support.texts import printable
from shard.views import CallRequest, big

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

    async def require_acceptance(self, shard: ShardBackend, payer: Payer, grant: Grant, *, is_held: bool = False) -> None:
        """Raise `RpcError` if a grant's transfer would fail after the pooled transactions, or if too many grants were simulated.

        If mining `is_held`, also look for a contract that a pooled transaction creates.
        """
        grant.is_for_contract = bool(await shard.request(Code("latest", grant.address)))
        if not grant.is_for_contract and is_held and (block := shard.next_block()).transactions:
            with suppress(Interrupted, Unavailable):
                grant.is_for_contract = bool(await shard.request(PendingCode(block, grant.address)))
        if not grant.is_for_contract and int.from_bytes(grant.address, "big") >= _RESERVED_ADDRESSES:
            return
        self._count()
        gas = await payer.gas_limit(shard, grant)
        request = CallRequest(payer.address, grant.address, gas, big(shard.heads().next_base_fee + TIP_WEI), big(GRANT_WEI), b"")
        try:
            outcome = await shard.request(Call("latest", request, shard.next_block(payer.address)))
        except InvalidTransaction:
            return  # The fault is the payer's, and sending reports it.
        if not outcome.success:
            cause = printable(outcome_error(outcome).message[:_CAUSE_CHARACTERS])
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
