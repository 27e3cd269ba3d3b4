"""Formats the record of a transaction, message or call as lines for the terminal."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import lru_cache

from primitives.hashing import keccak256
from primitives.support.code_size import CODE_SIZE_ADVICE, CODE_SIZE_ERRORS
from primitives.support.texts import printable
from shard.contracts.artefacts import DEPLOYER
from shard.outbox import OUTBOX_FULL
from shardnet.client.abis import Abis, Decoded
from shardnet.client.abis.adapters import JOB_FAILED, JOB_QUEUED
from shardnet.client.abis.catalog import Owners
from shardnet.client.abis.console import console_text
from shardnet.client.abis.values import shortened
from shardnet.client.adapters.relayer_gas import lacks_relayer_gas, relayer_gas_hint
from shardnet.client.advice import error_advice
from shardnet.client.calls import INNER_OUT_OF_GAS
from shardnet.client.format import counted, show_coins, with_checksum
from shardnet.client.traces.outcomes import decode_outcome, outcome_in, with_outcome
from shardnet.client.traces.places import lines_text
from shardnet.dev.output.records import Record

ADDRESSES_CACHED_MAX = 1024
CALL_CHARACTERS_MAX = 1000
RAW_CALL_CHARACTERS_MAX = 74
"""Hex characters shown of call data that no ABI fits: the selector and one word."""
_DEPLOYER = bytes.fromhex(DEPLOYER[2:])
CREATING = (None, _DEPLOYER)
"""The recipients of transactions that deploy a contract."""
_SALT_BYTES = 32
_CONGESTION_ERRORS = (OUTBOX_FULL, keccak256(b"ChannelClosed(uint32)")[:4])


def format_record(record: Record, current_abis: Callable[[], Abis], calls: Mapping[bytes, Record] | None = None) -> str:
    """Return a record's heading and its indented details, each line with its line break.

    `calls` has the deliveries of cross-shard calls by id. The data of their callbacks is decoded with them.
    """
    heading = [f"shard {record.shard}"]
    if record.block is None:
        heading.append(record.kind)
    else:
        origin = record.source and f" from {record.source}"
        heading += [f"block {record.block}", f"{record.kind} 0x{record.hash.hex()}{origin}", f"gas {record.gas_used:,}"]
    # A plain transfer needs no ABI, and so no scan of the project's files.
    abis = current_abis() if record.data or record.code or record.error else Abis()
    return "\n  ".join(["  ".join(heading), *_details(record, abis, calls or {})]) + "\n"


def _owners(record: Record, abis: Abis) -> Owners:
    """Return the contract that a record's call ran, and its implementation if it is a proxy."""
    return [None if record.to is None else abis.identify(record.to, record.code), abis.identify(b"", record.implementation_code)]


def _call(record: Record, abis: Abis, owners: Owners, calls: Mapping[bytes, Record]) -> Decoded | None:
    function = abis.call(record.data, owners)
    if function is None or (outcome := outcome_in(function)) is None:
        return function
    call = calls.get(outcome.call_id, Record())
    decoded = decode_outcome(abis, outcome, call.data, _owners(call, abis))
    return function if decoded is None else with_outcome(function, decoded)


def _details(record: Record, abis: Abis, calls: Mapping[bytes, Record]) -> Iterator[str]:
    owners = _owners(record, abis)
    contract = owners[0]
    value = f"  value {show_coins(record.value)}" if record.value else ""
    yield f"from {_address(record.sender)}{'' if record.to is None else f'  to {_address(record.to)}'}{value}"
    if record.to in CREATING:
        found = abis.creation(record.data if record.to is None else record.data[_SALT_BYTES:])
        if found is not None:
            owners = [found[0]]
            yield f"deploy: {found[0].name if found[1] is None else shortened(found[1].text, CALL_CHARACTERS_MAX)}"
    elif record.data:
        call = _call(record, abis, owners, calls)
        text = shortened("0x" + record.data.hex(), RAW_CALL_CHARACTERS_MAX) if call is None else call.shortened(CALL_CHARACTERS_MAX)
        yield f"call: {text if contract is None else f'{contract.name}.{text}'}"
    for data in record.console:
        yield from (f"console.log: {printable(line)}" for line in console_text(data).split("\n"))
    if record.console_dropped:
        yield f"({counted(record.console_dropped, 'more console.log calls')} left out)"
    for address, code in record.created:
        if code[:1] == b"\0" and record.code in abis.adapters:  # An adapter stores a message as code that starts with STOP.
            continue
        created = abis.identify(address, code)
        yield f"created: {'' if created is None else f'{created.name} at '}{_address(address)}"
    if record.lacks_code:
        yield "warning: the called address has no code on this shard, so nothing ran"
    if record.error:
        cause = INNER_OUT_OF_GAS if record.is_inner_out_of_gas else record.error
        place = lines_text(record.revert_lines)
        yield f"failed: {': '.join(filter(None, (cause, abis.reason(record.revert_data, owners))))}{place}"
        if record.revert_data[:4] in _CONGESTION_ERRORS and (error := abis.error(record.revert_data, owners)) is not None:
            yield from filter(None, [error_advice(error.to_json())])
    if record.error.startswith(CODE_SIZE_ERRORS):
        yield CODE_SIZE_ADVICE
    if record.advice:
        yield record.advice
    yield from _unfinished_jobs(record, abis)


def _unfinished_jobs(record: Record, abis: Abis) -> Iterator[str]:
    """Yield a line for each job that an execution has left failed or waiting."""
    latest = {(log.code, log.id): log for log in record.jobs if log.code in abis.adapters}
    for log in latest.values():
        if log.topic == JOB_FAILED:
            reason = abis.reason(log.data[64 : 64 + int.from_bytes(log.data[32:64], "big")])
            yield f"failed: job 0x{log.id.hex()}: {reason or 'reverted without a reason'}"
            if lacks_relayer_gas(log.code, reason):
                yield relayer_gas_hint("--adapter hyperlane:relayer-gas")
        elif log.topic == JOB_QUEUED:
            yield f"waiting: job 0x{log.id.hex()}"


@lru_cache(ADDRESSES_CACHED_MAX)
def _address(address: bytes) -> str:
    return with_checksum("0x" + address.hex())
