"""The one limit on how long a test waits in real time."""

import os

TIMEOUT_FACTOR_VARIABLE = "TEST_TIMEOUT_FACTOR"
TIMEOUT_FACTOR = int(os.environ.get(TIMEOUT_FACTOR_VARIABLE, "1"))
"""Extends all time limits. The parallel release run sets it for its workers."""
HANG_TIMEOUT_SECONDS = 240.0 * TIMEOUT_FACTOR
"""Time after which a wait counts as a hang. It is no measure of speed: an overloaded machine must not reach it."""
