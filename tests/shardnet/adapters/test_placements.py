"""The options of an adapter are parsed and validated before anything changes."""

import pytest

from shardnet.client.adapters.placements import COPIES_MAX, JOB_GAS_MAX, BadPlacement, Placement, parse_placement
from shardnet.client.adapters.placing import site_slots

FIRST = "0x" + "a1" * 20
SECOND = "0x" + "b2" * 20


@pytest.mark.parametrize(
    ("text", "placement"),
    [
        ("layerzero", Placement("layerzero", is_strict=True, keeps_basic=True)),
        ("layerzero:no-strict", Placement("layerzero", is_strict=False)),
        (f"hyperlane@{FIRST}=1,10:strict", Placement("hyperlane", FIRST, (1, 10), is_strict=True)),
        ("hyperlane:relayer-gas", Placement("hyperlane", is_strict=True, has_relayer_gas=True)),
        (f"erc7786:gas={JOB_GAS_MAX}:strict", Placement("erc7786", is_strict=True, gas=JOB_GAS_MAX)),
        (f"layerzero:strict:verifier={FIRST},{SECOND}", Placement("layerzero", is_strict=True, contracts={"verifier": [FIRST, SECOND]})),
    ],
)
def test_the_text_of_an_option_is_parsed(text, placement):
    assert parse_placement(text) == placement


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ("layerzero:", "is not an option"),
        ("layerzero:strict=1,2", "after the address and ids"),
        ("erc7786:strict:gas=1e6", "gas=NUMBER"),
        ("layerzero:strict:no-strict", "leave out one of them"),
        ("erc7786:gas=9:no-strict", "choose the strict one"),
        ("erc7786:strict:gas=0", "from 1 to"),
        (f"erc7786:strict:gas={JOB_GAS_MAX + 1}", "from 1 to"),
        ("hyperlane:strict:gas=9", "names its own gas"),
        (f"layerzero:no-strict:executor={FIRST}", "choose the strict one"),
        (f"layerzero:strict:library={FIRST}", "choose one of .*send_library"),
        (f"erc7786:strict:executor={FIRST}", "leave it out"),
        ("layerzero:strict:executor=0x12", "40 hex digits"),
        (f"layerzero:strict:executor=0x{0x5A01:040x}", "is reserved"),
        (f"layerzero:strict:executor={FIRST}:verifier={FIRST.replace('a', 'A')}", "its own address"),
        (f"layerzero@{FIRST}:strict:executor={FIRST}", "its own address"),
    ],
)
def test_a_wrong_option_gets_advice(text, advice):
    with pytest.raises(BadPlacement, match=advice):
        site_slots(parse_placement(text))


@pytest.mark.parametrize(
    ("options", "advice"),
    [
        ({"is_strict": "false"}, "True or False"),
        ({"has_relayer_gas": True}, "only Hyperlane's jobs"),
        ({"standard": "hyperlane", "has_relayer_gas": 500_000}, "True or False"),
        ({"standard": "hyperlane", "has_relayer_gas": True, "is_strict": False}, "choose the strict one"),
        ({"standard": "erc7786", "gas": 1e6}, "whole number"),
        ({"contracts": [FIRST]}, "pass a dict"),
        ({"contracts": {"executor": 5}}, "must be an address"),
        ({"contracts": {"executor": [FIRST] * (COPIES_MAX + 1)}}, "list of up to"),
    ],
)
def test_a_wrong_argument_gets_advice(options, advice):
    with pytest.raises(BadPlacement, match=advice):
        Placement(**{"standard": "layerzero", "is_strict": True} | options)
