"""The sender recovery process, run as `python -m node.admission.recoverer`. It exits when its standard input closes.

A request is a four-byte count followed by that many (hash, signature) pairs. The response has one address per pair, all zeros for an
invalid signature.
"""

from __future__ import annotations

import os
import signal
import sys

from primitives.secp256k1 import recover

NICE = 5
"""Niceness added to this process, so that consensus gets the CPU before transaction admission."""
COUNT_BYTES = 4
HASH_BYTES = 32
SIGNED_BYTES = HASH_BYTES + 65
ADDRESS_BYTES = 20
NO_SIGNER = bytes(ADDRESS_BYTES)


def recover_all(signed: bytes) -> bytes:
    """Return the signers' addresses for a packed list of (hash, signature) pairs. An invalid signature gives the zero address."""
    return b"".join(
        recover(signed[at : at + HASH_BYTES], signed[at + HASH_BYTES : at + SIGNED_BYTES]) or NO_SIGNER
        for at in range(0, len(signed), SIGNED_BYTES)
    )


def main() -> None:
    """Serve recovery requests until standard input closes."""
    # Terminals and service managers signal the whole process group. The node stops this process itself.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    os.nice(NICE)
    source = sys.stdin.buffer
    sink = sys.stdout.buffer
    while len(count := source.read(COUNT_BYTES)) == COUNT_BYTES:
        sink.write(recover_all(source.read(int.from_bytes(count, "big") * SIGNED_BYTES)))
        sink.flush()


if __name__ == "__main__":
    main()
