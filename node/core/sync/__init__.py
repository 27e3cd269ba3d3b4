"""Catching up with peers.

`Fetcher` schedules requests, `RangeSync` tracks ranges of final blocks, and `VoteRecovery` prevents double votes after data loss.
"""
