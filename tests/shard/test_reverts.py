"""A revert's text is read with or without its padding, but never if it is cut short."""

import pytest

from shard.reverts import revert_reason

HEAD = bytes.fromhex("08c379a0") + (32).to_bytes(32) + (8).to_bytes(32)


@pytest.mark.parametrize(("body", "reason"), [(b"too late" + bytes(24), "too late"), (b"too late", "too late"), (b"too", None)])
def test_text_must_have_its_declared_length(body, reason):
    assert revert_reason(HEAD + body) == reason
