"""The parts of the README that tests compare with the product."""

import re
from pathlib import Path

README = (Path(__file__).parent.parent / "README.md").read_text()
EXAMPLES = re.findall(r"^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```)?", README, re.MULTILINE | re.DOTALL)
"""The commands of each example, and its output if the README shows it."""
(FAILING_ORDER,) = re.findall(r"^```text\n(Ran \d+ orders.*?)\n```", README, re.MULTILINE | re.DOTALL)
(COMPOSE_ARGUMENTS,) = [line.split() for line in re.findall(r"`docker compose (up .*?)`", README)]
ADDRESSES = dict(re.findall(r"^\| (.*) \| `(http://.*)` \|$", README, re.MULTILINE))
"""The table of addresses, by the text of its first column."""
