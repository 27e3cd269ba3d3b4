"""The limits of verification (docs/reference/verification.md#limits)."""

from __future__ import annotations

from dataclasses import dataclass

MIB = 1024 * 1024

FORM_FIELDS_MAX = 64
FIELD_BYTES_MAX = 2048
"""Size of a parameter that the node decodes itself. Only the size of the request bounds the sources."""
CREATIONS_MAX = 5
"""Addresses in one request for `getcontractcreation`, as on Etherscan."""
LOG_PAGE_MAX = 1000
"""Logs in one response to `getLogs`, as on Etherscan."""
LOGS_PAGED_MAX = 10_000
"""Logs in all pages of one range, as on Etherscan."""
LOG_SEARCHES_MAX = 16
"""Calls of `eth_getLogs` for one request."""
LOG_PAGE_BYTES_MAX = MIB
"""No further call starts once a page has this size."""
JOBS_QUEUED_MAX = 16
CLIENT_JOBS_QUEUED_MAX = 4
RESULTS_MAX = 4096
"""Finished jobs whose status can still be requested. Beyond it, the oldest is evicted."""
ABI_BYTES_MAX = MIB
RECORD_BYTES_MAX = 12 * MIB
RECORDS_MAX = 10_000
RECORDS_BYTES_MAX = 256 * MIB
CREATION_CODES_COMPARED_MAX = 256
"""Different creation codes among the records of one runtime code that a request compares with an address's init code."""
INIT_CODES_CACHED_MAX = 256
SEARCH_RESULTS_MAX = 20
ENTRIES_PER_CALL = 64
"""Rate-limit cost of searching or ranking records: one extra call per this many. One thread does that work for all clients."""
MESSAGE_CHARACTERS_MAX = 200
"""Length of the compiler's first error, as the submitter sees it."""
COMPILERS_MAX = 256
NICENESS = 10
"""A job gets a tenth of a core that the node also needs. With a lower priority, no job would finish on a busy server."""


@dataclass(frozen=True, slots=True)
class JobLimits:
    """The resources of one job. All runs of its compiler share the time."""

    processor_seconds_max: float = 300
    wall_seconds_max: float = 900
    memory_bytes_max: int = 2048 * MIB
    output_bytes_max: int = 32 * MIB
    niceness: int = NICENESS
