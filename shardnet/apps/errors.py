"""Errors that several applications share."""

from primitives.errors import UserError


class Refused(UserError):
    """Raised when this party or the other one rejects a request."""
