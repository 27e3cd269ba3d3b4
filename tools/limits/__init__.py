"""The table of limits, and the search of the source that keeps it complete (docs/contributing/decisions/limits.md).

`rows` reads the table, and `rates` adds the rate limits of peers. `labels` and `events` find what the source reports, using `flow`.
"""
