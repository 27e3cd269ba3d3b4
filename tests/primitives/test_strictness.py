"""Every SSZ container of the product has one encoding. `decode` does not encode its result again, so the codec alone must ensure that."""

import dataclasses
import importlib
import re
from pathlib import Path
from random import Random

import msgspec
import pytest
from ssz import sedes

from primitives.errors import InvalidEncoding
from primitives.ssz import Container
from tests.primitives.test_codec import plain

ROOT = Path(__file__).parents[2]
PACKAGES = ("primitives", "consensus", "shard", "p2p", "node", "shardnet")
PLACES_MAX = 100


def declared_containers() -> list[type[Container]]:
    found = set()
    for path in [path for package in PACKAGES for path in (ROOT / package).rglob("*.py")]:
        if re.search(r"^from primitives.ssz import", path.read_text(), re.MULTILINE):
            module = importlib.import_module(".".join(path.relative_to(ROOT).with_suffix("").parts))
            found |= {kind for kind in vars(module).values() if isinstance(kind, type) and issubclass(kind, Container)}
    return sorted(filter(dataclasses.is_dataclass, found), key=lambda kind: (kind.__module__, kind.__name__))


KINDS = declared_containers()
every_container = pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.__name__)


def sample(kind, chance: Random, length_max: int = 3):
    """Return a random value of an SSZ type. Deeper lists are shorter."""
    length = chance.randint(0, length_max)
    if isinstance(kind, sedes.UInt):
        return chance.getrandbits(8 * kind.size)
    if isinstance(kind, sedes.ByteVector):
        return chance.randbytes(kind.max_length)
    if isinstance(kind, sedes.ByteList):
        return chance.randbytes(min(3 * length, kind.limit))
    if isinstance(kind, sedes.Bitlist):
        return tuple(chance.random() < 0.5 for _ in range(min(4 * length, kind.max_bit_count)))
    if isinstance(kind, sedes.List):
        return tuple(sample(kind.element_sedes, chance, 1) for _ in range(min(length, kind.max_length)))
    return kind.cls(**{name: sample(field, chance, length_max) for name, field in zip(kind.names, kind.field_sedes, strict=True)})


def mutations(data: bytes, chance: Random):
    """Yield variants of an encoding. Most have a changed offset, which stands out from the random fields as a small number."""
    for count in (1, 4):
        yield from (data[:-count], data + bytes(count), data[:-count] + bytes(count))
    offsets = [(at, word) for at in range(len(data) - 3) if (word := int.from_bytes(data[at : at + 4], "little")) <= len(data)]
    for at, word in chance.sample(offsets, min(len(offsets), PLACES_MAX)):
        for other in (0, word - 4, word - 1, word + 1, word + 4, len(data), len(data) + 1, -1):
            yield data[:at] + (other % 2**32).to_bytes(4, "little") + data[at + 4 :]
    for at in chance.choices(range(len(data)), k=5):
        yield from (data[:at], data[:at] + b"\0" + data[at:], data[:at] + chance.randbytes(1) + data[at + 1 :])


def rebuilt(value):
    """Return a copy that has no cached encoding or root. Fail if any part of the value is mutable."""
    if isinstance(value, Container):
        assert (value.__struct_config__ if isinstance(value, msgspec.Struct) else value.__dataclass_params__).frozen
        return type(value)(**{name: rebuilt(getattr(value, name)) for name in value.sedes().names})
    assert type(value) in {tuple, int, bool, bytes}
    return tuple(map(rebuilt, value)) if isinstance(value, tuple) else value


def test_containers_of_all_packages_are_found() -> None:
    assert {"Bundle", "ShardBlock", "TransactionBatch", "ConsensusBatch", "StakedState"} <= {kind.__name__ for kind in KINDS}


@every_container
def test_mutated_bytes_are_rejected_or_encode_to_themselves(kind) -> None:
    chance = Random(kind.__name__)
    for length_max in (0, 2, 3):
        value = sample(kind.sedes(), chance, length_max)
        assert value.encode() == kind.sedes().serialize(plain(value))
        assert kind.decode(value.encode()) == value
        for data in mutations(value.encode(), chance):
            try:
                decoded = kind.decode(data)
            except InvalidEncoding:
                continue
            assert rebuilt(decoded).encode() == data


@every_container
def test_cached_encodings_and_roots_cannot_go_stale(kind) -> None:
    chance = Random(kind.__name__)
    buffer = bytearray(sample(kind.sedes(), chance).encode())
    value = kind.decode(memoryview(buffer))
    buffer[:] = bytes(len(buffer))
    other = sample(kind.sedes(), chance)
    for name in (None, *kind.sedes().names):
        value = value if name is None else dataclasses.replace(value, **{name: getattr(other, name)})
        fresh = rebuilt(value)
        assert (value.encode(), value.hash_tree_root()) == (fresh.encode(), fresh.hash_tree_root())
