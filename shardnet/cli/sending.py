"""The decorator of every command that sends a transaction and then ends."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import Any, TypeVar

import click

from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.client.sent.guard import Guard, guarding
from shardnet.client.sent.notice import explain, notice, without_retry_advice

Result = TypeVar("Result")


def sends(*, is_resumable: bool = False) -> Callable[[Callable[..., Result]], Callable[..., Result]]:
    """Return a decorator that lets a command wait through temporary errors, and adds its transaction to the error that ends it.

    Pass `is_resumable=True` if the command skips finished work when it is repeated, at least until it calls `end_preparation`.
    """

    def decorate(command: Callable[..., Result]) -> Callable[..., Result]:
        @wraps(command)
        def run(**options: Any) -> Result:
            guard = Guard(options.get("timeout"), _warn, is_resumable=is_resumable)
            try:
                with guarding(guard):
                    return command(**options)
            except KeyboardInterrupt:
                if (sentence := notice(guard)) is None:
                    raise
                raise UserError(f"stopped watching: {sentence}") from None
            except UserError as error:
                if (message := explain(guard, error)) is not None:
                    error.args = (message,)  # The class stays, because it determines the exit code.
                raise
            except Exception:
                if (sentence := notice(guard)) is not None:
                    click.echo(printable(f"warning: {sentence}"), err=True)
                raise

        return run

    return decorate


def _warn(error: UserError) -> None:
    click.echo(printable(f"warning: {without_retry_advice(str(error))}; still waiting, so do not repeat the command"), err=True)
