"""What all requests to a shard executor share: a lane, a result type, and how they travel.

Containers of the protocol travel in their own encoding (SSZ, headers RLP), 256-bit quantities as `shard.views.Big`.
"""

from __future__ import annotations

from enum import StrEnum
from functools import cache
from typing import Any, ClassVar, Generic, TypeVar, get_args

import msgspec


class Lane(StrEnum):
    """A queue and its thread."""

    BLOCK = "block"
    """Everything that writes, in the order asked."""
    OWN = "own"
    """Quick reads of the node itself and its peers, which never wait for those of clients."""
    READ = "read"
    """Quick reads of clients."""
    CONTROL = "control"
    """Closing and reopening the database, and withdrawing block work: these never wait for another lane."""
    CALL = "call"
    """Reads that may take seconds: they pause while block work runs, and end at a deadline."""


CLIENTS = frozenset({Lane.READ, Lane.CALL})
"""Lanes that anybody may use: a bug met there fails one request and does not end the executor."""
QUEUE_MAX = {Lane.BLOCK: 256, Lane.OWN: 256, Lane.READ: 256, Lane.CONTROL: 4, Lane.CALL: 8}
"""Requests that wait in a lane, besides the running one. One more is refused as busy."""


def queue_limit(lane: Lane) -> str:
    """Name of the limit of a lane's queue."""
    return f"{lane}_queue_max"


Result = TypeVar("Result")
Result_co = TypeVar("Result_co", covariant=True)


class Request(msgspec.Struct, Generic[Result_co], frozen=True, array_like=True):
    """An operation with its arguments. `Result_co` is the type of its answer."""

    lane: ClassVar[Lane]
    pauses_calls: ClassVar[bool] = False
    """Whether calls stand still while it is answered."""


class BlockWork(Request[Result_co], frozen=True):
    """A request that writes."""

    lane = Lane.BLOCK
    pauses_calls = True


class Control(Request[Result_co], frozen=True):
    """A request that no other lane delays."""

    lane = Lane.CONTROL


class OwnRead(Request[Result_co], frozen=True):
    """A quick read of the node itself."""

    lane = Lane.OWN


class ClientRead(Request[Result_co], frozen=True):
    """A quick read of a client."""

    lane = Lane.READ


class BackendRead(Request[Result_co], frozen=True):
    """A quick read that `node.backend` makes for clients, because a rule of its own comes with it."""

    lane = Lane.READ


class ClientCall(Request[Result_co], frozen=True):
    """A read of a client that may take seconds."""

    lane = Lane.CALL


ClientRequest = ClientRead[Result_co] | ClientCall[Result_co]
"""What JSON-RPC may ask a shard as it is."""


@cache
def result_decoder(kind: type[Request[Any]]) -> msgspec.msgpack.Decoder[Any]:
    """Decodes the result of a request type, which is the argument of its base class."""
    (base,) = kind.__orig_bases__  # type: ignore[attr-defined]
    return msgspec.msgpack.Decoder(*get_args(base))


@cache
def request_decoder(kind: type[Request[Any]]) -> msgspec.msgpack.Decoder[Any]:
    """Decodes requests of one type."""
    return msgspec.msgpack.Decoder(kind)
