"""Option type for an address to listen on."""

from __future__ import annotations

from typing import Any

import click


class Host(click.types.StringParamType):
    """Option type for a host name or address. It refuses names such as `a..b`, for which sockets raise UnicodeError, not OSError."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        try:
            str(value).encode("idna")
        except UnicodeError:
            self.fail(f"{value!r} is not a host name or address: write one like 127.0.0.1", param, ctx)
        return str(value)
