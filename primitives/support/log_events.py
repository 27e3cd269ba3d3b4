"""Structured log events, to be passed to a standard logger: `_LOG.info(LogEvent("state_synced", shard=1))`."""

from __future__ import annotations


class LogEvent:
    """A structured log message: an event name and its fields. It is formatted only when a log handler writes it.

    The default text is `name key=value ...`. An optional `template` is a format string for the fields, and must be a string literal.
    """

    __slots__ = ("fields", "name", "template")

    def __init__(self, name: str, template: str | None = None, /, **fields: object) -> None:
        self.name = name
        self.template = template
        self.fields = fields

    def __str__(self) -> str:
        if self.template is not None:
            return self.template.format_map(self.fields)
        return " ".join([self.name, *(f"{key}={value!s}" for key, value in self.fields.items())])
