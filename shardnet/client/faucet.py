"""Requests coins from a node's faucet, which may respond only once a block has paid them."""

from __future__ import annotations

import time
from contextlib import closing

from shardnet.client.rpc import CallRefused, Client, Unreachable

NOT_MINED_CODE = 4
"""Error code of a faucet that has stopped waiting for a block. The same request then resumes the same grant."""
_REQUEST_SECONDS_MIN = 5.0
"""Time that a request gets however near the deadline is. It suffices for a faucet that responds at once."""


def request_grant(client: Client, address: str, shard: int, deadline: float) -> tuple[str, int] | None:
    """Return the hash and nonce of the faucet's transfer, or None at the `time.monotonic` deadline. The coins may still arrive then."""
    while True:
        # A new connection is never retried after a failure, which could pay a second grant.
        with closing(client.with_timeout(max(deadline - time.monotonic(), _REQUEST_SECONDS_MIN))) as patient:
            try:
                grant = patient.call("dev_faucet", address, hex(shard))
                return str(grant["transactionHash"]), int(grant["nonce"], 16)
            except CallRefused as error:
                if error.code != NOT_MINED_CODE:
                    raise
            except Unreachable as error:
                if not isinstance(error.__cause__, TimeoutError):
                    raise
        if time.monotonic() >= deadline:
            return None
