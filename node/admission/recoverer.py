"""The recovering process: `python -m node.admission.recoverer` tells who signed what comes on its standard input.

A question is a four-byte count, and for each signature the signed hash and the signature. The answer has the address of each
signer, and zeros where no key gives the signature. The process ends when its input ends.
"""

from __future__ import annotations

import os
import signal
import sys

from primitives.secp256k1 import recover

NICE = 5
"""Added to the process's niceness: votes come before transactions."""
COUNT_BYTES = 4
HASH_BYTES = 32
SIGNED_BYTES = HASH_BYTES + 65
ADDRESS_BYTES = 20
NO_SIGNER = bytes(ADDRESS_BYTES)


def recover_all(signed: bytes) -> bytes:
    """The signers, one after another."""
    return b"".join(
        recover(signed[at : at + HASH_BYTES], signed[at + HASH_BYTES : at + SIGNED_BYTES]) or NO_SIGNER
        for at in range(0, len(signed), SIGNED_BYTES)
    )


def main() -> None:
    """Answers until the input ends."""
    # a terminal's interrupt goes to the whole group, a service manager's end to all of a service: the node ends this process itself
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    os.nice(NICE)
    source, sink = sys.stdin.buffer, sys.stdout.buffer
    while len(count := source.read(COUNT_BYTES)) == COUNT_BYTES:
        sink.write(recover_all(source.read(int.from_bytes(count, "big") * SIGNED_BYTES)))
        sink.flush()


if __name__ == "__main__":
    main()
