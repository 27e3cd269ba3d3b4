"""Commands pay only into the contracts that a release creates.

The addresses below were computed by the releases. Each commits to a contract's creation code and arguments. If a change moves one of them,
keep the released code in the product and accept both, because users have coins there.
"""

from types import SimpleNamespace

import pytest

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from shard.contracts.artefacts import DEPLOYER, artefact, created_address
from shardnet.apps.bridge.settings import Settings
from shardnet.apps.bridge.side import Side
from shardnet.apps.payments.home import Home
from shardnet.apps.rollup.contract import Settlement, editions_on
from shardnet.apps.rollup.ledger import chain_id_of, genesis_output
from shardnet.apps.settling import Lookalike
from shardnet.apps.stored import Edition
from shardnet.apps.zk.contract import ZkContract
from shardnet.apps.zk.rules.poseidon import constants
from tests.e2e.amsterdam.support import command
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import running

OWNER = "0x" + "11" * 20
ROLLUP = "0x11d345443a774c99e609ea5bb905dc5b2a5f2273"
"""The same in releases 253bf59, 7c36d0c and c632a9e."""
ROLLUP_CHAIN_ID = 3_211_015_599
ZK = "0xd6912428ac0d7fda0969e5dc918f8f409f814db7"
"""Release c632a9e, on shard 1."""
ZK_ROOT = 0x4FA623DD1D7711D4BA3252B94C70832E12F89D1AC195B9E58A9F7B5677F28324
PAYMENTS = "0x61adc431bbe6f8d7c1e2f5fad89bfa4a70902a2f"
BRIDGES = {
    1: ("0xad8f7537fb0be5635251b9de1fcaa70bfb28e3e0", "0x930a09eb82cd5ee447592b4ba4353ad3cb402f1a"),
    2: ("0xbbc9d563ba6fef8beb01ee16eb1ff1e5abc46538", "0xf2d63767b60e5a693960e8473127fa8f031ac06e"),
}
"""The gateway and the lockbox, by version."""
VERIFYING_KEY = [bytes([number]) * size for number, size in enumerate((384, 256, 256, 128, 128, 128, 128), 1)]
SHARD = 1


@pytest.fixture(scope="module")
def dev():
    with running() as found:
        yield found


def create(dev, creation, salt=0):
    address = created_address(salt.to_bytes(32), creation)
    if code_of(dev, address) == "0x":
        data = "0x" + (salt.to_bytes(32) + creation).hex()
        dev("eth_sendTransaction", {"from": TEST_ACCOUNTS[0].address, "to": DEPLOYER, "data": data}, shard=SHARD)
    assert code_of(dev, address) != "0x"
    return address


def code_of(dev, address):
    return dev("eth_getCode", address, "latest", shard=SHARD)


def chain_id(dev):
    return int(dev("eth_chainId", shard=SHARD), 16)


def create_rollup(dev, genesis=None, chain_id=990_001):
    return create(dev, artefact("kit/rollup").creation((chain_id, OWNER, genesis or genesis_output(chain_id, 400_000), 120, 60, 10 * COIN)))


def create_zk(dev, root=ZK_ROOT, hashing=None, salt=SHARD):
    return create(dev, artefact("kit/zk_rollup").creation((OWNER, 4, 3600, root, VERIFYING_KEY, *(hashing or constants()))), salt)


def with_code(dev, code):
    dev("anvil_setCode", address := "0x" + "22" * 20, code, shard=SHARD)
    return address


def proxy(dev, target):
    """Return a contract that keeps all coins, and repeats the results of `target` to calls without coins."""
    return with_code(dev, f"0x3415600657005b365f5f375f5f365f73{target[2:]}5afa503d5f5f3e3d5ff3")


def test_contracts_of_all_releases_are_accepted(dev):
    assert (create_rollup(dev), create_zk(dev)) == (ROLLUP, ZK)
    Settlement(dev.client, SHARD, ROLLUP).require_genuine(allows_any_chain_id=True)
    own_id = chain_id_of(chain_id(dev), bytes.fromhex(OWNER[2:]), 120, 60, 10 * COIN, Edition.UNPROTECTED)
    Settlement(dev.client, SHARD, create_rollup(dev, chain_id=own_id)).require_genuine()
    assert chain_id_of(735_701, bytes.fromhex(OWNER[2:]), 120, 60, 10 * COIN, Edition.UNPROTECTED) == ROLLUP_CHAIN_ID
    ZkContract(dev.client, SHARD, ZK).require_genuine()
    assert "0x" + Home(dev.client, SHARD).address.hex() == PAYMENTS
    for version, addresses in BRIDGES.items():
        side = Side(SimpleNamespace(id=735_700), 31_337, Settings("", 0, OWNER, version=version))
        assert (side.gateway, side.lockbox) == addresses


def test_rollup_with_new_rules_is_accepted_only_once_the_network_can_decide_its_disputes():
    with running("--rules", "4") as old:
        own_id = chain_id_of(chain_id(old), bytes.fromhex(OWNER[2:]), 120, 60, 10 * COIN, Edition.REFUNDING)
        address = create(old, artefact("kit/rollup_v2").creation((own_id, OWNER, genesis_output(own_id, 400_000), 120, 60, 10 * COIN)))
        settlement = Settlement(old.client, SHARD, address)
        assert editions_on(old.client)[0] is Edition.PROTECTED
        with pytest.raises(Lookalike):
            settlement.require_genuine(allows_any_chain_id=True)
        command(old, "upgrade", "--rules", 5)
        assert editions_on(old.client)[0] is Edition.REFUNDING
        settlement.require_genuine()


LOOKALIKES = {
    "rollup proxy": lambda dev: proxy(dev, create_rollup(dev)),
    "rollup copy of the deployed code": lambda dev: with_code(dev, code_of(dev, create_rollup(dev))),
    "rollup false genesis": lambda dev: create_rollup(dev, b"\x66" * 32),
    "rollup impossible chain id": lambda dev: create_rollup(dev, b"\x66" * 32, 2**256 - 1),
    "rollup chain id of a shard": lambda dev: create_rollup(dev, chain_id=chain_id(dev)),
    "rollup reverting": lambda dev: with_code(dev, "0x5f5ffd"),
    "rollup short results": lambda dev: with_code(dev, "0x60015ff3"),
    "zk proxy": lambda dev: proxy(dev, create_zk(dev)),
    "zk copy of the deployed code": lambda dev: with_code(dev, code_of(dev, create_zk(dev))),
    "zk false root": lambda dev: create_zk(dev, root=1),
    "zk weak hash": lambda dev: create_zk(dev, hashing=(constants()[0], [[0] * 5] * 5)),
    "zk optimistic rollup": create_rollup,
}


@pytest.mark.parametrize("case", LOOKALIKES)
def test_deposit_into_a_lookalike_is_refused(dev, case, capsys):
    address, kind = LOOKALIKES[case](dev), case.split()[0]
    heights = dev.heights()
    assert run(kind, "deposit", address, "--amount", 5, "--on", SHARD, "--rpc", dev.url) == 1
    assert f"is not a rollup that `{kind} start` created" in capsys.readouterr().err
    assert dev.heights() == heights


def test_coins_in_a_refused_zk_rollup_can_be_taken_out(dev, capsys):
    """The salt is that of another shard, as on a fork of shard 0 onto shard 1."""
    address = create_zk(dev, salt=0)
    options = address, "--on", SHARD, "--rpc", dev.url
    assert run("zk", "deposit", *options, "--amount", 5) == 1
    deposit = {"to": address, "value": hex(5 * COIN), "data": "0x" + artefact("kit/zk_rollup").call("deposit", (1,)).hex()}
    dev("eth_sendTransaction", {"from": TEST_ACCOUNTS[0].address, **deposit}, shard=SHARD)
    dev("evm_increaseTime", 3602, shard=SHARD)
    assert run("zk", "exit", *options) == 0
    assert "warning: no `start` command created this contract" in capsys.readouterr().err
    assert dev.balance(bytes.fromhex(address[2:]), SHARD) == 0


def test_withdrawal_from_a_refused_rollup_is_sent_with_a_warning(dev, capsys, monkeypatch):
    address = create_rollup(dev, chain_id=chain_id(dev))
    sent = []
    monkeypatch.setattr("shardnet.apps.rollup.transfers.withdraw", lambda *arguments: sent.append(arguments) or ())
    assert run("rollup", "withdraw", address, "--amount", 1, "--sequencer", dev.url, "--on", SHARD, "--rpc", dev.url) == 0
    assert "warning: no `start` command created this contract" in capsys.readouterr().err
    assert sent


def test_deposit_to_a_contract_of_the_shard_needs_allow_loss(dev, capsys, monkeypatch):
    address = create_rollup(dev)
    receivers = []
    monkeypatch.setattr(Settlement, "require_genuine", lambda _: None)
    monkeypatch.setattr("shardnet.apps.rollup.transfers.deposit", lambda *arguments: receivers.append(arguments[2]) or ())
    deposit = ("rollup", "deposit", address, "--amount", 1, "--on", SHARD, "--rpc", dev.url, "--to")
    assert run(*deposit, address) == 1
    assert "is a contract on shard 1, and may not exist on the rollup, nothing was sent" in capsys.readouterr().err
    assert run(*deposit, OWNER) == run(*deposit, address, "--allow-loss") == 0
    assert receivers == [OWNER, address]


def test_withdrawal_to_a_contract_that_only_the_rollup_has_needs_allow_loss(dev, capsys, monkeypatch):
    """Shard 0 stands in for the rollup."""
    address = create_rollup(dev, chain_id=int(dev("eth_chainId"), 16))
    dev("anvil_setCode", contract := "0x" + "44" * 20, "0x00")
    receivers = []
    monkeypatch.setattr("shardnet.apps.rollup.transfers.withdraw", lambda *arguments: receivers.append(arguments[3]) or ())
    monkeypatch.setattr("shardnet.apps.rollup.transfers.ROLLUP", 0)
    monkeypatch.setattr("shardnet.cli.apps.rollup._open_sequencer", lambda settlement, _: settlement.client)
    withdraw = ("rollup", "withdraw", address, "--amount", 1, "--sequencer", dev.url, "--on", SHARD, "--rpc", dev.url, "--to")
    assert run(*withdraw, contract) == 1
    assert "is a contract on the rollup, but has no code on shard 1, nothing was sent" in capsys.readouterr().err
    assert run(*withdraw, OWNER) == run(*withdraw, DEPLOYER) == run(*withdraw, contract, "--allow-loss") == 0
    assert receivers == [OWNER, DEPLOYER, contract]


def test_token_that_charges_more_than_a_message_costs_is_refused(dev, capsys):
    """This contract returns 10^18 to every call: as the sender's balance, and as the fee."""
    address = "0x" + "33" * 20
    for shard in (0, 1):
        dev("anvil_setCode", address, f"0x67{COIN:016x}5f5260205ff3", shard=shard)
    assert run("token", "send", address, "--from", 0, "--to", 1, "--amount", 1, "--to-shard", 1, "--rpc", dev.url) == 1
    assert "charges 1 coin for a transfer" in capsys.readouterr().err
    assert dev.balance(bytes.fromhex(address[2:])) == 0
