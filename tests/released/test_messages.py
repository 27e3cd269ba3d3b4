"""Bytes that nodes of the recorded release send are understood today, and sent again as they were."""

import pytest

from tests.released.kept import RELEASES, released
from tests.released.messages import forms


@pytest.mark.parametrize("release", RELEASES)
def test_messages_of_the_release_are_read_as_what_they_were(release: str) -> None:
    today = forms()
    for name, encoded in released(release, "messages")["encodings"].items():
        data = bytes.fromhex(encoded[2:])
        assert name in today, f"messages > encodings > {name}: is missing"
        read = today[name].decode(data)
        assert read == today[name].value, f"messages > encodings > {name}: the bytes of the release say something else today"
