"""These tests choose their engines themselves."""

import pytest


@pytest.fixture(scope="module")
def engine():
    """Override the parent folder's fixture, so that each test runs once."""
