"""Pools of gossiped items that wait for a beacon block: validator instructions, readiness announcements and shard heads.

Each pool keeps at most one item per validator, seat or shard, so peers cannot flood it.
"""
