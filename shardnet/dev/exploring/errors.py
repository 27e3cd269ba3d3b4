"""The error that ends a search over states."""


class Unsupported(Exception):
    """Raised when the search could not give the results of the real chains. Its text completes "the search cannot run, because"."""
