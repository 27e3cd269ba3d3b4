"""The errors that end a search."""


class Unsupported(Exception):
    """Raised when the search could not give the results of the real chains. Its text completes "the search cannot run, because"."""

    def __init__(self, reason: str, *, option: str | None = None) -> None:
        super().__init__(reason)
        self.option = option
        """An option that lets the search run if it is false."""
        self.follows_failure = False
        """Whether an order had failed in an earlier attempt of the search."""


class BadOption(Exception):
    """Raised when an argument of `explore` is invalid. Its text is for the user."""


class Stopped(Exception):
    """Raised when a step or check has raised an error that must end the test, such as a timeout."""

    def __init__(self, cause: int) -> None:
        self.cause = cause
        """The number under which the kit keeps that error."""
