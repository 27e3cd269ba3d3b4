"""`dev` warns of its listen host only if that has an address other than loopback. The resolver is simulated."""

import socket

import pytest

from tests.shardnet.cli.test_commands import run


@pytest.mark.parametrize(("addresses", "is_warned"), [([], False), (["127.0.1.1"], False), (["127.0.0.1", "192.0.2.1"], True)])
def test_name_is_judged_by_its_addresses(monkeypatch, capsys, tmp_path, addresses, is_warned):
    def resolve(*_, **__):
        if not addresses:
            raise socket.gaierror(socket.EAI_NONAME, "unknown")
        return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", (address, 0)) for address in addresses]

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    monkeypatch.setattr("shardnet.cli.develop.dev.serve", lambda *_: None)
    assert run("dev", "--host", "name.invalid") == 0
    assert ("can be reached from outside" in capsys.readouterr().err) == is_warned
