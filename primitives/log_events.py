"""Structured log events, to be passed to a standard logger: `_LOG.info(LogEvent("state_synced", shard=1))`."""

from __future__ import annotations


class LogEvent:
    """The name and fields of one log line. Nothing is formatted until a handler writes the line.

    The text form is `name key=value ...`, or `template` filled in by `str.format`. A template must be a literal: values belong in fields.
    """

    __slots__ = ("fields", "name", "template")

    def __init__(self, name: str, template: str | None = None, /, **fields: object) -> None:
        self.name, self.template, self.fields = name, template, fields

    def __str__(self) -> str:
        if self.template is not None:
            return self.template.format_map(self.fields)
        return " ".join([self.name, *(f"{key}={value!s}" for key, value in self.fields.items())])
