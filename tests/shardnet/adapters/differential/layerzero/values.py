"""Draws options and settings, of which some are invalid."""

from random import Random

from eth_abi import encode

from primitives.dev_accounts import COIN
from tests.shardnet.adapters.differential.layerzero import deployment as at
from tests.shardnet.adapters.differential.layerzero.worlds import NEW_ACCOUNT, ULN_CONFIG
from tests.shardnet.adapters.support import NOBODY, padded

PAYEES = (at.BOB, NEW_ACCOUNT, at.APP, at.BLOCKED_LIBRARY, NOBODY)
"""The blocked library stands for a contract without `receive`."""
AMPLE_GAS = 2_500_000
"""The two sides use different amounts of gas, so drawn calls never run out."""


def mostly(random: Random, usual, *others, share: float = 0.85):
    return usual if random.random() < share else random.choice(others)


def draw_options(random: Random, *, valid_share: float) -> bytes:
    is_valid = random.random() < valid_share
    if random.random() < 0.15:
        return _version_1_options(random, is_valid=is_valid)
    entries = [_entry(1, b"\1" + AMPLE_GAS.to_bytes(16) + _coins(random))] + [_valid_entry(random) for _ in range(random.randrange(5))]
    if not is_valid and random.random() < 0.15:
        return random.choice([b"", b"\0", b"\0\3", b"\0\0", b"\0\4" + entries[0], b"\0\3" + _entry(1, b"\1" + bytes(16))])
    entries += [] if is_valid else [_odd_entry(random) for _ in range(random.choice([0, 1, 1, 1, 2]))]
    random.shuffle(entries)
    options = b"\0\3" + b"".join(entries)
    return options if is_valid else mostly(random, options, options[:-1], options + b"\1", options + b"\2\0", share=0.8)


def draw_setting(random: Random, config_type: int) -> bytes:
    if config_type == 1:
        data = encode(
            ["uint32", "address"], [mostly(random, 0, 40, 12_000, share=0.6), mostly(random, NOBODY, at.EXECUTOR, at.WORKER, share=0.6)]
        )
    else:
        data = encode([ULN_CONFIG], [_verifiers(random)])
    return mostly(random, data, b"", data[:-1], data + b"\1", b"\xff" + data[1:], share=0.92)


def _verifiers(random: Random) -> list:
    known = random.sample([at.VERIFIER, at.SECOND_VERIFIER, at.WORKER], 3)
    count = random.choice([0, 0, 1, 1, 2])
    required = sorted(known[:count])
    optional = sorted(known[count:])[: random.choice([0, 0, 1, 2])]
    required_count = count or (255 if optional else mostly(random, 0, 255))
    threshold = random.randint(1, len(optional)) if optional else 0
    config = [
        mostly(random, 0, 1, 5, 2**64 - 1, share=0.5),
        required_count,
        len(optional) or random.choice([0, 255]),
        threshold,
        required,
        optional,
    ]
    descending = sorted(known, reverse=True)
    faults = [{1: 3}, {2: 3}, {3: 3}, {3: 0}, {1: 3, 4: descending}, {1: 1, 4: [NOBODY]}, {2: 2, 3: 1, 5: known[:1] * 2}]
    faults.append({1: 128, 4: [f"0x{number + 1:040x}" for number in range(128)]})
    fault = mostly(random, {}, *faults, share=0.65)
    return [fault.get(position, value) for position, value in enumerate(config)]


def _entry(worker: int, body: bytes) -> bytes:
    return bytes([worker]) + len(body).to_bytes(2) + body


def _coins(random: Random) -> bytes:
    return random.choice([b"", bytes(16), random.randrange(10**6).to_bytes(16), (COIN // 10).to_bytes(16)])


def _valid_entry(random: Random) -> bytes:
    receive = b"\1" + random.randrange(999).to_bytes(16) + _coins(random)
    drop = b"\2" + random.choice([0, 7, COIN]).to_bytes(16) + padded(random.choice(PAYEES))
    compose = b"\3" + random.randrange(3).to_bytes(2) + (900_000).to_bytes(16) + _coins(random)
    return mostly(random, _entry(1, random.choice([receive, drop, compose, compose, b"\4"])), _entry(2, b"\7\1"), share=0.95)


def _odd_entry(random: Random) -> bytes:
    """Return an entry that is invalid for most settings."""
    wrong_size = _entry(1, bytes([random.randint(1, 3)]) + bytes(random.choice([0, 15, 17, 33, 49])))
    for_verifier = _entry(2, bytes([random.choice([0, 0, 1, 255])]) + random.randbytes(random.randrange(3)))
    others = [
        _entry(1, bytes([random.choice([0, 4, 5, 6])]) + bytes(random.choice([1, 20, 36]))),
        _entry(1, b"\3" + bytes(18) + _coins(random)),
        _entry(1, b"\2" + random.choice([10 * COIN, 10 * COIN + 1, 2**127]).to_bytes(16) + padded(at.BOB)),
        _entry(random.choice([0, 3, 4]), b"\4"),
        _entry(random.randint(1, 3), b""),
    ]
    return random.choice([wrong_size, wrong_size, for_verifier, for_verifier, *others])


def _version_1_options(random: Random, *, is_valid: bool) -> bytes:
    gas = AMPLE_GAS if is_valid else random.choice([0, AMPLE_GAS, 2**128])
    amount = 9 if is_valid else random.choice([9, 11 * COIN, 2**128])
    drop = amount.to_bytes(32) + padded(random.choice(PAYEES))[random.choice([0, 12]) :]
    options = random.choice([b"\0\1" + gas.to_bytes(32), b"\0\2" + gas.to_bytes(32) + drop])
    return options if is_valid else random.choice([options, options[:33], options + bytes(13)])
