"""Commands recognize a library contract by its code."""

import pytest

from shard.contracts.library import FILES, library_name
from tests.shard.contracts.kit.world import compiled

OTHERS = {"kit/pool_v2-0.10.0": "pool", "kit/market_v2": "market", "token": None, "nft": None, "kit/payments": None}


@pytest.mark.parametrize(("file", "name"), [*((f"kit/{file}", name) for name, file in FILES.items()), *OTHERS.items()])
def test_library_contract_is_recognized_in_any_build(file, name):
    assert library_name(bytes.fromhex(compiled(file)["bytecode"][2:])) == name


@pytest.mark.parametrize("code", [b"", bytes(100)])
def test_code_without_functions_is_no_library_contract(code):
    assert library_name(code) is None
