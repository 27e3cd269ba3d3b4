"""The errors that end a search."""


class Unsupported(Exception):
    """Raised when the search could not give the results of the real chains. Its text completes "the search cannot run, because"."""


class BadOption(Exception):
    """Raised when an argument of `explore` is invalid. Its text is for the user."""


class Stopped(Exception):
    """Raised when a step or check has raised an error that must end the test, such as a timeout."""

    def __init__(self, cause: int) -> None:
        self.cause = cause
        """The number under which the kit keeps that error."""
