"""Pools of gossiped items that wait for a beacon block: validators' signed requests, `Ready` announcements and final shard headers.

Each pool keeps at most one item per validator, committee seat or shard, so peers cannot flood it.
"""
