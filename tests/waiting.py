"""The one limit on how long a test waits in real time."""

HANG_TIMEOUT_SECONDS = 240.0
"""Time after which a wait counts as a hang. It is no measure of speed: an overloaded machine must not reach it."""
