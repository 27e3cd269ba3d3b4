"""The paths on which tools expect an explorer like Etherscan: its API, and the links that they derive from the API's URL."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable
from http import HTTPStatus

from node.rpc.dispatch import Charge, Dispatcher
from node.rpc.transport.exchange import EXPLORER_PATH, Header, Request, Response

API_PATH = re.compile(r"(?P<endpoint>/(shard/[0-9]+/)?)api/?")
NO_SNIFFING: Header = (b"x-content-type-options", b"nosniff")
ContractApi = Callable[[Request, bytes, Dispatcher, Charge | None], Awaitable[bytes]]
"""Takes a request for `API_PATH`, its body, its shard and the client's rate limit. Returns the response as JSON."""
_LINK = re.compile(r"((?P<shard>/shard/[0-9]+)|/shard)?(?P<view>/(tx|address|token|block)/[0-9a-zA-Z]+)/?")
"""forge drops the shard's number from its link. The page of an address shows all shards."""


def link_redirect(request: Request, default_shard_path: str) -> Response | None:
    """Return a redirect to the explorer for a link such as `/shard/0/address/ADDRESS`, or None for any other request."""
    link = _LINK.fullmatch(request.path)
    if link is None or request.method not in ("GET", "HEAD"):
        return None
    # The location is relative, because a proxy may have removed a prefix from the path.
    root = "/".join([".."] * (request.path.count("/") - 1))
    location = f"{root}{EXPLORER_PATH}{link['shard'] or default_shard_path}{link['view']}"
    return HTTPStatus.FOUND, [(b"location", location.encode())], b""
