"""Pools of gossiped items that wait for a beacon block: validator instructions, `Ready` announcements and shard heads.

Each pool keeps at most one item per validator, committee seat or shard, so peers cannot flood it.
"""
