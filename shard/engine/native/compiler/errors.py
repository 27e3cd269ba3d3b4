"""The error for code outside the subset."""

from collections.abc import Iterator
from contextlib import contextmanager


class SubsetError(Exception):
    """Code that cannot be compiled with its meaning in Python. The message names the file, the line and the remedy."""

    location: str | None = None

    def __str__(self) -> str:
        return f"{self.location}: {super().__str__()}"


@contextmanager
def located(file: str, line: int) -> Iterator[None]:
    """Give a location to a `SubsetError` that has none yet, so that the innermost one is reported."""
    try:
        yield
    except SubsetError as error:
        error.location = error.location or f"{file}:{line}"
        raise
