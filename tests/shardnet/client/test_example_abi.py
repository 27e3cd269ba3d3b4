"""Nodes publish the ABI of the README's ticket shop, which never hides a contract of the user."""

import shutil
from dataclasses import replace

import shardnet
from shardnet.client.abis import Abis
from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.examples import with_example
from tests.shardnet.dev.output.support import SHOP, TICKETS_FILE


def test_shop_is_added_to_other_contracts():
    abis = with_example(Abis([Contract("Mine", ())]))
    assert [each.name for each in abis.contracts] == ["Mine", "Tickets"]
    assert abis.call(SHOP.encode_call("buy", 2)).name == "buy"


def test_contract_with_the_same_name_or_code_replaces_the_shop():
    (shop,) = with_example(Abis()).contracts
    for own in (Contract("Tickets", ()), replace(shop, name="Mine")):
        assert with_example(Abis([own])).contracts == (own,)


def test_installed_package_uses_its_bundled_copy(tmp_path, monkeypatch):
    monkeypatch.setattr(shardnet, "__file__", str(tmp_path / "shardnet/__init__.py"))
    assert with_example(Abis()).contracts == ()
    folder = tmp_path / "shardnet/bundled/docs/examples/tickets"
    folder.mkdir(parents=True)
    shutil.copy(TICKETS_FILE, folder)
    assert [each.name for each in with_example(Abis()).contracts] == ["Tickets"]
