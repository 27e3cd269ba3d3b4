"""Fetches a result that does not fit into one response. The peer's side is `node.rpc.forwarding.large_results`."""

from __future__ import annotations

import zlib

import msgspec
import trio

from node.peers.forwarding.encoding import CALLS_BYTES_MAX, decode_responses, encode_call
from node.peers.forwarding.exchange import Miss, Response
from node.peers.forwarding.host import Host
from node.peers.forwarding.kinds import Kind
from node.rpc.errors import RESPONSE_TOO_LARGE, RpcError
from node.rpc.forwarding.large_results import FIRST_PAGE, NEXT_PAGE, PAGE_BYTES, Page
from node.rpc.limits import SINGLE_RESPONSE_BYTES_MAX
from node.rpc.remote_shards import UNDECODABLE
from primitives.errors import EncodingReason, InvalidEncoding

_KIND = Kind(FIRST_PAGE, is_slow=True)
_BODY_BYTES_MAX = SINGLE_RESPONSE_BYTES_MAX + 2
"""The limit for a hosting node's response to one call, in the brackets of a batch."""


def is_too_large(result: object) -> bool:
    """Return whether a call has failed on the size of the response between peers, rather than on a limit of its method."""
    return isinstance(result, RpcError) and result.code == RESPONSE_TOO_LARGE and result.message.startswith("response too large: over")


async def fetch_large(host: Host, name: str, arguments: object, refusal: object, height_min: int) -> Response | Miss:
    """Return the response to one call. Its result is `refusal` if the call is too large to be wrapped in a request for pages.

    Raise `InvalidEncoding` if the pages are malformed.
    """
    call = encode_call(FIRST_PAGE, [name, arguments])
    if len(call) > CALLS_BYTES_MAX:
        return Response(results=[refusal])
    first = await host.send(_KIND, [call], height_min)
    outcome = first
    pages: list[bytes] = []
    while isinstance(outcome, Response) and len(pages) <= _BODY_BYTES_MAX // PAGE_BYTES:
        assert isinstance(first, Response)
        (result,) = outcome.results
        if not isinstance(result, msgspec.Raw):
            return outcome
        try:
            page = msgspec.json.decode(result, type=Page)
            pages.append(page.data)
            if page.next is None:
                results = await decode_responses(await trio.to_thread.run_sync(_inflate, pages), 1)
                return Response(results=results, height_after=first.height_after, is_rebuilt=first.is_rebuilt)
        except (*UNDECODABLE, zlib.error) as error:
            raise InvalidEncoding(EncodingReason.MALFORMED, f"the peer's pages are not valid: {error}") from error
        outcome = await host.send(_KIND, [encode_call(NEXT_PAGE, [page.next])])
    if isinstance(outcome, Miss):
        return outcome
    raise InvalidEncoding(EncodingReason.TOO_LARGE, "the peer has sent too many pages")


def _inflate(pages: list[bytes]) -> bytes:
    inflater = zlib.decompressobj()
    body = inflater.decompress(b"".join(pages), _BODY_BYTES_MAX + 1)
    if not inflater.eof:
        raise zlib.error("the pages are incomplete, or their content is too large")
    return body
