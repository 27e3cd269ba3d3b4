"""Names of the validator misbehaviours (personas), and their validation. It avoids importing the core, so the CLI starts quickly."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Final

from primitives.errors import InvalidConfig

PERSONA_NAMES: Final = (
    "equivocating-proposer",
    "fork-builder",
    "double-voter",
    "vote-withholder",
    "block-withholder",
    "lagger",
    "height-liar",
    "bundle-withholder",
    "invalid-root-proposer",
    "certificate-forger",
    "slow-proposer",
)


def parse_personas(texts: Sequence[str], nodes: int) -> dict[int, str]:
    """Parse `NAME@NODE` options into a misbehaviour name per node. Raise InvalidConfig if one is malformed, repeated or not allowed."""
    found: dict[int, str] = {}
    for text in texts:
        name, _, node = text.partition("@")
        if not name or not node.isdecimal():
            raise InvalidConfig("--persona", f"{text!r} is not in the form NAME@NODE, such as double-voter@2")
        if int(node) in found:
            raise InvalidConfig("--persona", f"node {node} has two personas: give it one")
        found[int(node)] = name
    check_personas(found, nodes)
    return found


def check_personas(personas: Mapping[int, str], nodes: int, slashed: Collection[int] = ()) -> None:
    """Raise InvalidConfig if a misbehaviour name or node is unknown, or if a third or more of the voting nodes would misbehave.

    All nodes have equal stake, except the `slashed` ones, which have no vote.
    """
    for node, name in personas.items():
        if name not in PERSONA_NAMES:
            raise InvalidConfig("--persona", f"there is no persona {name!r}: use one of {', '.join(PERSONA_NAMES)}")
        if not 0 <= node < nodes:
            raise InvalidConfig("--persona", f"there is no node {node}: use one of 0 to {nodes - 1}")
    voters = nodes - len(slashed)
    faulty = len(personas.keys() - set(slashed))
    if faulty and slashed and 3 * faulty >= voters:
        slashed_nodes = ", ".join(map(str, sorted(slashed)))
        raise InvalidConfig(
            "--persona",
            f"{faulty} of {voters} unslashed nodes would be faulty, too many for consensus (node {slashed_nodes} was slashed): "
            f"give personas to at most {max(0, voters - 1) // 3} of them, or delete the chains with --fresh to undo slashing",
        )
    if personas and not slashed and 3 * len(personas) >= nodes:
        most = (nodes - 1) // 3
        fewest = 3 * len(personas) + 1
        raise InvalidConfig(
            "--persona",
            f"{len(personas)} of {nodes} nodes would be faulty, too many for consensus: "
            f"give personas to at most {most} of them, or start at least {fewest} nodes",
        )
