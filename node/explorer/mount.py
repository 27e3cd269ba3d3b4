"""Serves the explorer under `/explorer/` on the JSON-RPC ports (docs/guide/explorer.md#access).

There, the page calls JSON-RPC by relative URLs, so it works through any port, tunnel or proxy. Nothing is forwarded: its calls are ordinary
requests of the browser, with the usual checks and limits.
"""

from __future__ import annotations

import re
from http import HTTPStatus

from node.explorer.site import ABIS_PATH, Site
from node.rpc.transport.exchange import EXPLORER_PATH, HttpError, Request, Response

_NUMBER = "0|[1-9][0-9]{0,15}"
_HASH = "(?:0x)?[0-9a-fA-F]{64}"
_ADDRESS = "(?:0x)?(?P<address>[0-9a-fA-F]{40})"
_LINK = re.compile(f"/shard/(?P<shard>{_NUMBER})(?:/tx/{_HASH}|/block/(?:{_NUMBER}|{_HASH})|/(?:address|token)/{_ADDRESS})?/?")
_BAD_LINK = f"no such link: use {EXPLORER_PATH}/shard/N followed by /tx/HASH, /address/ADDRESS, /token/ADDRESS or /block/NUMBER"


async def explorer_response(site: Site, request: Request) -> Response:
    """Return the response to a GET or HEAD at or below `EXPLORER_PATH`. Raise `HttpError` if there is no such file."""
    path = request.path.removeprefix(EXPLORER_PATH)
    if not path:
        # The location is relative, because a proxy may have removed a prefix from the path.
        return HTTPStatus.FOUND, [(b"location", f".{EXPLORER_PATH}/".encode())], b""
    if path.startswith("/shard/"):
        return HTTPStatus.FOUND, [(b"location", _link_target(path).encode())], b""
    if path == ABIS_PATH:
        await site.refresh_abis()
    host = request.headers.get(b"host", b"localhost").decode("latin-1")
    page = site.answer(path, host, request.headers.get(b"if-none-match", b"").decode("latin-1"), is_on_rpc_port=True)
    if page is None:
        raise HttpError(HTTPStatus.NOT_FOUND, f"no such file: the explorer is at {EXPLORER_PATH}/")
    headers = [(name.encode(), value.encode()) for name, value in (("content-type", page.content_type), *page.headers)]
    return page.status, headers, b"" if page.status == HTTPStatus.NOT_MODIFIED else page.body


def _link_target(path: str) -> str:
    """Return the relative URL of the view that a link of EIP-3091 names (docs/reference/explorer.md#links)."""
    link = _LINK.fullmatch(path)
    if link is None:
        raise HttpError(HTTPStatus.NOT_FOUND, _BAD_LINK)
    home = "../" * (path.count("/") - 1)
    if link["address"]:
        # A browser keeps a link's fragment, such as Hardhat's `#code`, only if the location has none. The page then chooses the view.
        return f"{home}?shard={link['shard']}&address=0x{link['address']}"
    return f"{home}#{path.removesuffix('/')}"
