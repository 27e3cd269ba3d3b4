"""The warning about a full Outbox."""

from benchmarks.limits import outbox_warning
from primitives.settings.message_limit import SendingLimit


def test_full_outbox_names_the_options_that_widen_it() -> None:
    assert "raise --messages-per-block, or add --rules 4" in outbox_warning(434, SendingLimit(3, 500))
    assert "shardnet upgrade --rules 5" in outbox_warning(500, SendingLimit(3, 500), is_fresh=False)
    assert outbox_warning(500, SendingLimit(4, 4096)) is None
