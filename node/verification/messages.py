"""The data that the node and a job's process exchange."""

from __future__ import annotations

from typing import Literal

import msgspec

from node.verification.limits import JobLimits
from node.verification.origins import Origin, Target

MISMATCH = "the compiled code differs from the deployed code: submit the sources and settings of the deployed build"
Match = Literal["exact", "partial"]
"""An exact match includes the hash of the sources. A partial one proves the behaviour, but no names or comments."""


class VerificationError(Exception):
    """Raised when a request or a job fails. The message is for the client. `limit` is the label of the exceeded limit, if any."""

    def __init__(self, message: str, limit: str = "") -> None:
        super().__init__(message)
        self.limit = limit


class Submission(msgspec.Struct, frozen=True):
    """A claim that some sources compile to the deployed `code`."""

    code: bytes
    encoded_input: bytes
    """The compiler's standard JSON input, still URL-encoded."""
    file: str
    name: str
    version: str
    compiler: str
    """The path of the operator's compiler for `version`."""
    target: Target


class Task(msgspec.Struct, frozen=True):
    """The input of a job's process."""

    submission: Submission
    limits: JobLimits
    node_pid: int


class Outcome(msgspec.Struct, frozen=True):
    """The output of a job's process: an encoded record, or the fields of a `VerificationError`."""

    record: bytes = b""
    error: str = ""
    limit: str = ""


class Record(msgspec.Struct, frozen=True, rename="camel"):
    """A verified contract. The two large fields stay encoded, so that a response only copies them."""

    name: str
    file: str
    match: Match
    version: str
    is_optimized: bool
    runs: int
    evm_version: str
    abi: msgspec.Raw
    """A JSON string that contains the ABI."""
    source_code: msgspec.Raw
    """A JSON string that contains the standard JSON input in a second pair of braces, as Etherscan returns it."""
    origin: Origin | None = None
    """None in a record that a release up to 0.7.0 stored."""
