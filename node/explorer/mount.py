"""Serves the explorer under `/explorer/` on the JSON-RPC ports (docs/guide/explorer.md#access).

There, the page calls JSON-RPC by relative URLs, so it works through any port, tunnel or proxy. Nothing is forwarded: its calls are ordinary
requests of the browser, with the usual checks and limits.
"""

from __future__ import annotations

from http import HTTPStatus

from node.explorer.site import ABIS_PATH, Site
from node.rpc.transport.exchange import EXPLORER_PATH, HttpError, Request, Response


async def explorer_response(site: Site, request: Request) -> Response:
    """Return the response to a GET or HEAD at or below `EXPLORER_PATH`. Raise `HttpError` if there is no such file."""
    path = request.path.removeprefix(EXPLORER_PATH)
    if not path:
        # The location is relative, because a proxy may have removed a prefix from the path.
        return HTTPStatus.FOUND, [(b"location", f".{EXPLORER_PATH}/".encode())], b""
    if path == ABIS_PATH:
        await site.refresh_abis()
    host = request.headers.get(b"host", b"localhost").decode("latin-1")
    page = site.answer(path, host, request.headers.get(b"if-none-match", b"").decode("latin-1"), is_on_rpc_port=True)
    if page is None:
        raise HttpError(HTTPStatus.NOT_FOUND, f"no such file: the explorer is at {EXPLORER_PATH}/")
    headers = [(name.encode(), value.encode()) for name, value in (("content-type", page.content_type), *page.headers)]
    return page.status, headers, b"" if page.status == HTTPStatus.NOT_MODIFIED else page.body
