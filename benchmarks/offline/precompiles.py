"""Compares our precompiles with the pure-Python ones of py-evm. Needs no network.

Both run alternately on the same input. The result is the median of the per-round ratios, which a busy machine barely affects.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial
from types import SimpleNamespace
from typing import Any, cast

from eth._utils.blake2.coders import extract_blake2b_parameters
from eth._utils.blake2.compression import blake2b_compress
from eth.vm.forks.prague.computation import PragueComputation
from py_arkworks_bls12381 import G1Point, G2Point, Scalar
from py_ecc import optimized_bn128 as bn128

from benchmarks.statistics import Figure, percentile
from shard.engine.precompiles import PRECOMPILES, Precompile
from shard.engine.precompiles.bn254.curve import lines_of

NAME = "precompiles"
ROUNDS = 5
PAIRING = 0x0F
PAIRING_RATIO_MIN = 20.0
SECONDS_MIN = 0.002
"""Minimum duration of one timing. Calls are repeated to fill it, so that clock resolution does not matter."""
_LIBRARY = PragueComputation.get_precompiles()
_SCALAR = (2**255 - 19).to_bytes(32, "big")


def _padded(data: bytes) -> bytes:
    return b"".join(bytes(16) + data[place : place + 48] for place in range(0, len(data), 48))


def _inputs() -> dict[int, bytes]:
    """Return an input for each compared precompile, by address. Both pairing inputs pass their check."""
    factor = Scalar(12345)
    g1 = G1Point() * factor
    g2 = G2Point() * factor
    left, right, opposite = (_padded(bytes(point.to_xy_bytes_be())) for point in (g1, g2, -g1))
    point1 = bn128.multiply(bn128.G1, 12345)
    point2 = bn128.multiply(bn128.G2, 12345)
    x, y = (int(part).to_bytes(32, "big") for part in bn128.normalize(point1))
    minus_y = (bn128.field_modulus - int.from_bytes(y, "big")).to_bytes(32, "big")
    other = b"".join(int(part).to_bytes(32, "big") for element in bn128.normalize(point2) for part in reversed(element.coeffs))
    return {
        0x06: (x + y) * 2,
        0x07: x + y + _SCALAR,
        0x08: x + y + other + x + minus_y + other,
        0x09: (12).to_bytes(4, "big") + bytes(range(208)) + b"\1",
        0x0B: left * 2,
        0x0C: left + _SCALAR,
        0x0D: right * 2,
        0x0E: right + _SCALAR,
        PAIRING: left + right + opposite + right,
        0x10: bytes(32) + _SCALAR,
        0x11: (bytes(32) + _SCALAR) * 2,
    }


def _run(contract: Precompile, data: bytes) -> bytes:
    # The cache of curve points would make repeated calls unrealistically fast.
    lines_of.cache_clear()
    return contract.run(data, lambda: None)


def _library_call(number: int, data: bytes) -> Callable[[], bytes]:
    if number == 0x09:
        # py-evm uses our native BLAKE2 package if it is installed, so call its Python version directly.
        return lambda: blake2b_compress(*cast(Any, extract_blake2b_parameters(data)))
    contract = cast(Callable[[Any], Any], _LIBRARY[cast(Any, number.to_bytes(20, "big"))])
    frame = SimpleNamespace(msg=SimpleNamespace(data=data, data_as_bytes=data), consume_gas=lambda amount, reason: None, output=b"")

    def call() -> bytes:
        contract(frame)
        return bytes(frame.output)

    return call


def _seconds(call: Callable[[], bytes]) -> float:
    """Return the average CPU seconds of one call."""
    count = 0
    started = time.process_time()
    while (taken := time.process_time() - started) < SECONDS_MIN:
        call()
        count += 1
    return taken / count


def measure_precompiles() -> list[Figure]:
    """Measure each precompile's time per call and its speed-up over py-evm."""
    figures = []
    for number, data in _inputs().items():
        contract = PRECOMPILES[number]
        ours = partial(_run, contract, data)
        theirs = _library_call(number, data)
        assert ours() == theirs(), f"{contract.name}: the outputs differ"
        pairs = [(_seconds(ours), _seconds(theirs)) for _ in range(ROUNDS)]
        ratios = [old / new for new, old in pairs]
        target = PAIRING_RATIO_MIN if number == PAIRING else None
        figures.append(Figure.of_pairs(NAME, f"{contract.name}: times as fast", ratios, "x", target, at_least=True))
        figures.append(Figure(NAME, f"{contract.name}: a call", percentile([new for new, _ in pairs], 0.5) * 1e6, "us"))
    return figures
