"""The layouts of the wire protocol's page are enough to read real messages."""

import re
from dataclasses import fields, is_dataclass

import ssz
from ssz import sedes

from p2p.adapter.frames import frame_of
from p2p.messages import Peers, encode_request
from primitives.ssz import Container
from tests.released import samples
from tools.references import wire

PAGE = wire.render()
SECTIONS = dict(section.split("\n", 1) for section in PAGE.partition("\n## SSZ layouts\n")[2].split("\n### ")[1:])
LAYOUTS = {name: re.findall(r"^\|`\w+`\|`([^`]+)`", text, re.MULTILINE) for name, text in SECTIONS.items()}


def parse(notation):
    """Return the ssz library's type for a type as the page writes it."""
    if found := re.fullmatch(r"List\[(.+), (\d+)\]", notation):
        return sedes.List(parse(found[1]), int(found[2]))
    if found := re.fullmatch(r"(\w+)\[(\d+)\]", notation):
        return getattr(sedes, found[1])(int(found[2]))
    return getattr(sedes, notation) if notation.startswith("uint") else sedes.Container([parse(each) for each in LAYOUTS[notation]])


def plain(value):
    if is_dataclass(value):
        return tuple(plain(getattr(value, field.name)) for field in fields(value))
    return tuple(map(plain, value)) if isinstance(value, tuple) else value


def test_layouts_on_the_page_give_the_bytes_and_roots_of_real_messages():
    kinds = {name: parse(name) for name in LAYOUTS}
    values = [each for each in vars(samples).values() if isinstance(each, Container) and type(each).__name__ in kinds]
    assert {"ConsensusBatch", "Bundle", "BeaconBlock", "ShardBlock", "Status"} <= {type(each).__name__ for each in values}
    for value in values:
        kind = kinds[type(value).__name__]
        assert ssz.encode(plain(value), kind) == value.encode()
        assert ssz.get_hash_tree_root(plain(value), kind) == value.hash_tree_root()


def test_example_request_has_the_right_bytes():
    assert f"`{frame_of(encode_request(Peers(0))).hex(' ')}` requests a node's peers" in PAGE
