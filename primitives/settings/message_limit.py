"""The option `--messages-per-block`: its value in a network, and the sentences that name it (docs/guide/congestion.md#raise-the-limits)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from primitives.errors import InvalidConfig
from primitives.limits import MESSAGES_PER_BLOCK, MESSAGES_PER_BLOCK_MAX, WIDE_LIMITS
from primitives.rules import BLOCK_RULES, NEWEST

OPTION = "--messages-per-block"
WIDE_RULES = min(version for version, rules in BLOCK_RULES.items() if rules.has_wide_channels)
"""The first rules version with wide channels."""
WIDE_MESSAGES = WIDE_LIMITS.receipts_per_block_max
UPGRADE_COMMAND = f"`shardnet upgrade --rules {NEWEST}`"
DEFAULTS_TEXT = f"{WIDE_MESSAGES}, or {MESSAGES_PER_BLOCK} before protocol version {WIDE_RULES}"
LIMIT_HINT = f"the limit follows from the network's {OPTION}"
"""A remark for users, who may not run the network."""
SAFE_MESSAGES_MIN = 240
"""The lowest limit that a block's required deliveries cannot exceed (docs/contributing/decisions/overload.md#required-deliveries)."""


def check_messages(count: int | None) -> int | None:
    """Return the option's value, which is None if it was left out. Raise `InvalidConfig` if it is out of range."""
    if count is not None and not 1 <= count <= MESSAGES_PER_BLOCK_MAX:
        raise InvalidConfig(OPTION, f"must be 1 to {MESSAGES_PER_BLOCK_MAX}, not {count}")
    return count


class SendingLimit(NamedTuple):
    """A network's rules version, and the number of messages that one of its blocks may send."""

    rules: int
    messages: int

    @classmethod
    def chosen(cls, rules: int, messages: int | None) -> SendingLimit:
        """Return the limit of a new network. `messages` is None if the user left the option out."""
        return cls(rules, messages or (WIDE_MESSAGES if rules >= WIDE_RULES else MESSAGES_PER_BLOCK))

    @classmethod
    def of_genesis(cls, parameters: Mapping[str, Any]) -> SendingLimit:
        """Return the limit in the parameters of a genesis file, given as JSON."""
        return cls(int(parameters.get("rules_version", 1)), int(parameters.get("receipts_per_block_max", MESSAGES_PER_BLOCK)))

    def under(self, rules: int) -> SendingLimit:
        """Return the limit once the network follows `rules`. It equals that of `Parameters.limits`, which is slow to import."""
        return SendingLimit(rules, max(self.messages, WIDE_MESSAGES) if self.rules < WIDE_RULES <= rules else self.messages)

    @property
    def rises_with_upgrade(self) -> bool:
        """True if an upgrade can raise the limit. A network of rules 1 cannot adopt later rules."""
        return self.rules > 1 and self.under(WIDE_RULES).messages > self.messages

    @property
    def remedy(self) -> str:
        """Advice for an operator whose network needs to pass on more messages."""
        if self.messages >= MESSAGES_PER_BLOCK_MAX:
            return f"{OPTION} is at its maximum, so use more shards, or move contracts to their callers"
        create = f"create the network with a higher {OPTION}"
        return f"{create}, or run {UPGRADE_COMMAND}, which allows {WIDE_MESSAGES:,}" if self.rises_with_upgrade else create

    def upgrade_hint(self, messages: int) -> str:
        """Return a remark in parentheses if an upgrade would allow as many `messages` as the user wants. Otherwise return ""."""
        is_helpful = self.rises_with_upgrade and messages > self.messages
        return f" (then {UPGRADE_COMMAND} raises it to {WIDE_MESSAGES} and keeps the chains)" if is_helpful else ""

    @property
    def is_default(self) -> bool:
        return self == self.chosen(NEWEST, None)

    @property
    def summary(self) -> str:
        return f"the network follows rules {self.rules}, and a block may send {self.amount} to other shards"

    @property
    def amount(self) -> str:
        """The limit in words, such as `500 messages`."""
        return f"{self.messages:,} message{'s' * (self.messages != 1)}"
