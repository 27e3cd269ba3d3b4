"""The reference of the wire protocol. Its text is in the template beside this file, and its figures and tables come from the code."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from enum import IntEnum
from pathlib import Path

from p2p import greetings, limits, messages, network, scoring, transfers
from p2p.adapter import assembly, gossip, muxer, refusal_log, requests, router
from p2p.refusals import Refusal
from p2p.topics import Topic, TopicKind, topics_of
from primitives import operations
from primitives.blocks import BeaconBlock, ExtraData, ShardBlock
from primitives.errors import PeerReason
from primitives.instructions import InstructionKind
from primitives.receipts import ReceiptKind
from primitives.rules import VERSIONS
from primitives.ssz import Container
from primitives.types import Root
from primitives.votes import VoteKind
from tools.references.markdown import table
from tools.references.ssz_layouts import layouts, link

_GREETING_RESPONSES = {greetings.Hello: greetings.Hello, greetings.Challenge: greetings.Proofs}
_IN_BYTE_LISTS = (BeaconBlock, ShardBlock, ExtraData, *operations._KINDS.values())
_CHAINS = {(0,): "each shard", (1,): "the beacon chain", (0, 1): "each shard and the beacon chain"}
"""The words for a topic's chains in a network of one shard."""


def render() -> str:
    """Return the page."""
    sent = (*messages._GOSSIP.values(), *messages.REQUEST_TYPES, *messages._RESPONSES.values())
    text = Path(__file__).with_name("wire.md.in").read_text()
    return text.format(
        assembly=assembly,
        gossip=gossip,
        muxer=muxer,
        network=network,
        refusal_log=refusal_log,
        requests=requests,
        router=router,
        scoring=scoring,
        transfers=transfers,
        settings=network.NetworkSettings(),
        scores=scoring.ScoringParameters(),
        points={reason.code: scoring.points_of(reason) for reason in PeerReason},
        example_topic=Topic(TopicKind.RECEIPTS, 1).name(Root(bytes.fromhex("0123456789abcdef") * 4)),
        topics=table(("kind", "chains", "payload", "most bytes", "from rules"), map(_topic_row, TopicKind)),
        sync_requests=_requests(messages.REQUEST_TYPES, messages._RESPONSES),
        greetings=_requests(greetings._REQUEST_TYPES, _GREETING_RESPONSES),
        refusals=table(("reason", "detail"), [(f"`{reason.code}`", reason.value) for reason in Refusal]),
        operations=", ".join(f"{number} for {link(kind)}" for number, kind in operations._KINDS.items()),
        receipt_kinds=_values(ReceiptKind),
        vote_kinds=_values(VoteKind),
        instruction_kinds=_values(InstructionKind),
        layouts=layouts((*sent, *greetings._REQUEST_TYPES, *_GREETING_RESPONSES.values(), *_IN_BYTE_LISTS)),
    )


def _topic_row(kind: TopicKind) -> list[str]:
    chains = {version: tuple(topic.chain for topic in topics_of(1, version) if topic.kind is kind) for version in VERSIONS}
    first = min(version for version in chains if chains[version])
    return [f"`{kind}`", _CHAINS[chains[first]], link(messages._GOSSIP[kind]), f"{limits.GOSSIP_LIMITS[kind].bytes_max:,}", str(first)]


def _requests(kinds: Sequence[type[Container]], responses: Mapping[type[Container], type[Container]]) -> str:
    rows = [(str(byte), link(kind), "empty" if kind is messages.Finality else link(responses[kind])) for byte, kind in enumerate(kinds)]
    return table(("type byte", "request", "response"), rows)


def _values(kinds: type[IntEnum]) -> str:
    return ", ".join(f"`{kind.name}` ({kind.value})" for kind in kinds)
