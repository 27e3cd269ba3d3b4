"""The guide's Solidity matches the template and the kit, and lists all that a contract or a forge test inherits."""

import re

import pytest

from tests.e2e.harness import ROOT

CONTRACTS = ROOT / "shardnet/kit/contracts"


def section(page: str, heading: str) -> str:
    """Return the text from a heading to the next one."""
    return (ROOT / "docs/guide" / page).read_text().partition(f"# {heading}\n")[2].partition("\n#")[0]


def signatures(solidity: str) -> set[str]:
    found = re.findall(r"^ *((?:function|modifier) [^{;]*?)\s*(?=[{;]|^//|^function|^```)", solidity, re.MULTILINE)
    return {" ".join(each.split()) for each in found}


def test_guide_quotes_the_counter_of_the_template() -> None:
    quoted = re.findall(r"^```solidity\n(.*?)^```", section("developing.md", "Write a contract"), re.MULTILINE | re.DOTALL)
    source = (ROOT / "shardnet/template/src/Counter.sol").read_text()
    assert len(quoted) == 3
    assert [text for text in quoted if text not in source] == []


@pytest.mark.parametrize(
    ("file", "page", "heading"),
    [("ShardApp.sol", "../reference/shard-app.md", "Members"), ("testing/ShardTest.sol", "../reference/forge.md", "ShardTest")],
)
def test_guide_lists_the_members_and_errors_of_a_base_contract(file: str, page: str, heading: str) -> None:
    # Only the kit overrides these.
    source = re.sub(r"(function (?:relay|failMessage|canFailMessage)\(.*) virtual", r"\1", (CONTRACTS / file).read_text())
    text = section(page, heading)
    members = {each for each in signatures(source) if " internal" in each or each.startswith("modifier")}
    assert signatures(text) == members - {"modifier onlyInbox()"}  # Only the kit's own callback needs it.
    assert [error for error in re.findall(r"^ *error (\w+)", source, re.MULTILINE) if f"`{error}`" not in text] == []


def test_guide_gives_the_signatures_of_the_quotes() -> None:
    quotes = {each for each in signatures((CONTRACTS / "IOutbox.sol").read_text()) if each.startswith("function quote")}
    assert len(quotes) == 2
    assert signatures(section("../reference/outbox.md", "Fees")) == quotes
