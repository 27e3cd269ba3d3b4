"""The parts of the README that tests compare with the product."""

import re
from pathlib import Path

README = (Path(__file__).parent.parent / "README.md").read_text()
_SHELL_EXAMPLES = re.findall(r"^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```)?", README, re.MULTILINE | re.DOTALL)
EXAMPLES = [(commands, shown) for commands, shown in _SHELL_EXAMPLES if "docker compose" not in commands]
"""The commands of each example that needs no Docker, and its output if the README shows it."""
(COMPOSE_COMMANDS,) = [commands for commands, _ in _SHELL_EXAMPLES if "docker compose" in commands]
(SOLIDITY,) = re.findall(r"^```solidity\n(.*?)^```", README, re.MULTILINE | re.DOTALL)
(EXPLORE_TEST,) = re.findall(r"^```python\n(.*?)^```", README, re.MULTILINE | re.DOTALL)
(EXPLORE_REPORT,) = re.findall(r"^```text\n(Searched \d+ states.*?)^```", README, re.MULTILINE | re.DOTALL)
ADDRESSES = dict(re.findall(r"^\| (.*) \| `(http://.*)` \|$", README, re.MULTILINE))
"""The URLs in the tables, by the text of their first column."""
