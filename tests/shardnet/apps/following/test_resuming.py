"""The rollup that `zk start` and `rollup start` choose in a data folder that has others. The services themselves do not run."""

from contextlib import ExitStack
from unittest.mock import patch

import pytest
from click.testing import CliRunner

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.errors import InvalidConfig
from shard.contracts.artefacts import artefact, created_address
from shard.database import MemoryDatabase
from shard.rollup.rules import PostedBlock
from shardnet.apps.rollup.contract import Settlement, gas_limit_on
from shardnet.apps.rollup.ledger import Ledger
from shardnet.apps.settling import NoRollup
from shardnet.apps.stored import Edition
from shardnet.apps.zk import operator
from shardnet.apps.zk.contract import ZkContract, creation_code
from shardnet.apps.zk.proving.groth16 import ProvingKey
from shardnet.apps.zk.proving.key_file import key_path, read_key, write_key
from shardnet.cli.apps import resuming, rollup, zk
from shardnet.cli.apps.rollup_options import announce
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.sender import load_account
from tests.shardnet.apps.zk.lab import VERIFYING_KEY

SECRET = "0x" + "5e" * 32
OWN_OPTIONS = {"zk": "--slots 1 --exit-after 600", "rollup": "--window 30 --window-blocks 5 --bond 1000.5"}
RISK = "warning: before protocol version 5, a stranger can take the coins that this rollup pays to contracts on other shards"
EARLIER = [("zk", Edition.UNPROTECTED), ("rollup", Edition.UNPROTECTED), ("rollup", Edition.PROTECTED)]
both_kinds = pytest.mark.parametrize("kind", OWN_OPTIONS)


class Folder:
    """A data folder. A start deploys its contract and creates its subfolder, and then returns."""

    def __init__(self, dev, path):
        self.dev, self.path = dev, path
        self.new_version, self.keys_made = 2, 0
        self.address = self.version = self.errors = self.output = self.shard = None

    def start(self, kind, options=""):
        words = ["start", *options.split(), "--port", "0", "--rpc", self.dev.url, "--data-dir", str(self.path)]
        done = CliRunner().invoke({"zk": zk.zk, "rollup": rollup.rollup}[kind], words, catch_exceptions=False)
        assert done.exit_code == 0, done.output
        (self.path / "rollups" / self.address).mkdir(parents=True, exist_ok=True)
        self.errors = done.stderr
        self.output = done.stdout
        return self.address

    def funded(self, kind, options):
        self.start(kind, options)
        return self.fund()

    def unprotected(self, kind, options):
        """Create a rollup as releases up to 0.10.0 did without --protect-aliases."""
        return self.earlier(kind, options, Edition.UNPROTECTED)

    def earlier(self, kind, options, edition):
        with patch.object(resuming, "choose_options", lambda client, folder, given, _: given | {"edition": edition}):
            return self.start(kind, options)

    def post(self, account):
        """Post an empty first block to the optimistic rollup that started last."""
        settlement = Settlement(self.dev.client, 0, self.address)
        ledger = Ledger(MemoryDatabase(), settlement.terms.chain_id, gas_limit_on(self.dev.client, 0), has_fee_floor=True)
        entry = ledger.add(PostedBlock(0, bytes(20), (), ()))
        batch = tuple(ledger.entry(0).output), [entry.data], [entry.id], tuple(entry.output)
        settlement.submit(TEST_ACCOUNTS[account].key, "post", *batch, value=settlement.terms.bond)

    def is_protected(self, kind, address):
        contract = {"zk": ZkContract, "rollup": Settlement}[kind](self.dev.client, 0, address)
        contract.require_genuine()
        return contract.protects_aliases() if kind == "zk" else contract.edition() is not Edition.UNPROTECTED

    def forget(self, address):
        (self.path / "rollups" / address).rmdir()
        (self.path / "rollups" / f"{address}.url").unlink(missing_ok=True)

    def fund(self):
        client = Client(self.dev.url)
        ShardClient(client, self.shard).call("anvil_setBalance", self.address, hex(5 * COIN))
        client.close()
        return self.address

    def run_sequencer(self, _, settlement, *__):
        self.address, self.shard = settlement.address, settlement.shard

    def run_operator(self, _, client, settings, __, started):
        deployed = operator.find_deployed(client, settings)
        self.version = deployed.version if deployed else self.new_version
        self.keys_made += 1
        verifying = [*VERIFYING_KEY[:-1], self.keys_made.to_bytes(128)]
        write_key(settings.folder, settings.slots, ProvingKey([], [], b"", b"", b"", verifying), self.version)
        verifying = read_key(settings.folder, settings.slots, self.version).verifying
        self.address = operator._deploy(client, settings, verifying, self.version, print).address
        self.shard = settings.shard
        started("http://127.0.0.1:1", self.address)


@pytest.fixture
def folder(dev, tmp_path, monkeypatch):
    dev("anvil_reset")
    made = Folder(dev, tmp_path)
    monkeypatch.setattr(zk, "run_service", made.run_operator)
    monkeypatch.setattr(rollup, "run_service", made.run_sequencer)
    return made


@both_kinds
def test_omitted_options_resume_the_stopped_rollup_with_coins(folder, kind):
    options = f"--from 1 --on 1 {OWN_OPTIONS[kind]}"
    old = folder.funded(kind, options)
    assert (folder.start(kind, options), folder.errors) == (old, "")
    for given in ("", "--from 1", OWN_OPTIONS[kind]):
        assert folder.start(kind, given) == old
        assert folder.errors == f"resuming rollup {old}, which holds 5 coins, with {options}\n"


@both_kinds
def test_changed_option_starts_a_second_rollup_and_says_how_to_resume_the_first(folder, kind):
    options = f"--from 1 --on 0 {OWN_OPTIONS[kind]}"
    old = folder.funded(kind, options)
    for action in ("creating a new rollup", "running rollup"):
        assert folder.start(kind, "--from 0") != old
        assert folder.errors.startswith(f"warning: {action}")
        assert folder.errors.endswith(f"rollup {old} of this data folder holds 5 coins: to resume it, give --from 1 --resume {old}\n")


def test_running_rollup_and_ambiguous_options_lead_to_a_new_rollup_with_warnings(folder):
    first = folder.funded("zk", "--slots 1")
    with ExitStack() as running:
        running.enter_context(announce("http://127.0.0.1:1", folder.path, first))
        second = folder.funded("zk", "--exit-after 600")
    assert first != second
    assert first in folder.errors
    assert folder.start("zk") not in (first, second)
    assert first in folder.errors
    assert second in folder.errors


def test_rollup_of_a_secret_key_is_named_without_that_key(folder):
    address = load_account(SECRET).address.lower()
    folder.dev("anvil_setBalance", address, hex(100 * COIN))
    old = folder.funded("zk", f"--from {SECRET} --slots 1")
    assert folder.start("zk", f"--from {SECRET}") == old
    assert SECRET[2:] not in folder.errors
    assert folder.start("zk") != old
    assert f"give --from <the key of {address}> --resume {old}" in folder.errors


def test_empty_rollup_and_rollup_of_the_other_kind_are_not_mentioned(folder):
    folder.start("zk", "--slots 1")
    assert folder.funded("zk", "--slots 2")
    assert folder.errors == ""
    folder.funded("rollup", "--window 30")
    assert folder.errors == ""
    folder.start("zk", "--slots 2")
    assert folder.errors == ""


@both_kinds
def test_false_batch_goes_to_no_rollup_that_the_options_do_not_name(folder, kind):
    old = folder.funded(kind, f"--from 1 {OWN_OPTIONS[kind]}")
    assert folder.start(kind, "--lie-at 2") != old
    assert f"rollup {old} of this data folder holds 5 coins" in folder.errors


def test_missing_rollup_is_named_while_the_node_syncs_but_not_after_a_reset(folder, monkeypatch):
    old = folder.funded("zk", "--slots 1")
    folder.dev("anvil_reset")
    folder.start("zk", "--slots 2")
    assert folder.errors == ""
    call = ShardClient.call
    monkeypatch.setattr(ShardClient, "call", lambda rpc, method, *arguments: method == "eth_syncing" or call(rpc, method, *arguments))
    folder.start("zk", "--slots 3")
    assert f"the node cannot tell whether {old}" in folder.errors


def test_rollup_of_the_first_circuit_is_resumed_from_its_key_alone_and_named_if_that_is_lost(folder):
    folder.new_version = 1
    old = folder.funded("zk", "--slots 1")
    folder.new_version = 2
    (folder.path / "rollups" / old).rmdir()
    assert (folder.start("zk", "--slots 1"), folder.version) == (old, 1)
    key = key_path(folder.path / "rollups", 1, 1)
    aside = key.rename(folder.path / "aside")
    assert folder.start("zk", "--slots 1") != old
    assert f"{old} of this data folder holds 5 coins: it has the same options, so to resume it, restore its proving key" in folder.errors
    aside.rename(key)
    assert folder.start("zk", "--slots 1") == old


@both_kinds
def test_new_rollup_protects_aliases_with_and_without_the_option(folder, kind):
    new = folder.start(kind, OWN_OPTIONS[kind])
    assert (folder.is_protected(kind, new), folder.errors) == (True, "")
    assert (folder.start(kind, f"{OWN_OPTIONS[kind]} --protect-aliases"), folder.errors) == (new, "")


@both_kinds
def test_unprotected_rollup_is_resumed_with_a_warning(folder, kind):
    old = folder.unprotected(kind, OWN_OPTIONS[kind])
    assert not folder.is_protected(kind, old)
    assert folder.start(kind, f"{OWN_OPTIONS[kind]} --json") == old
    assert folder.errors.startswith(RISK)
    folder.fund()
    assert folder.start(kind) == old
    assert folder.errors.startswith(f"resuming rollup {old}, which holds 5 coins, with --from 0 --on 0 {OWN_OPTIONS[kind]}\n{RISK}")


@both_kinds
def test_option_runs_a_protected_rollup_beside_the_unprotected_one(folder, kind):
    old = folder.unprotected(kind, OWN_OPTIONS[kind])
    folder.fund()
    new = folder.start(kind, f"{OWN_OPTIONS[kind]} --protect-aliases")
    assert folder.is_protected(kind, new)
    assert folder.start(kind, OWN_OPTIONS[kind]) == new
    remedy = f"to resume it, give --from 0 --resume {old}"
    assert folder.errors.endswith(f"{old} of this data folder holds 5 coins: {remedy}\n")
    assert folder.start(kind, f"--from 0 --resume {old}") == old
    assert folder.start(kind, OWN_OPTIONS[kind]) == new
    assert folder.is_protected(kind, folder.start(kind))


@pytest.mark.parametrize(("kind", "edition"), EARLIER)
def test_earlier_rollup_that_a_stranger_has_deployed_and_funded_is_run_only_by_its_address(folder, kind, edition):
    strange = folder.earlier(kind, OWN_OPTIONS[kind], edition)
    folder.fund()
    folder.forget(strange)
    new = folder.start(kind, OWN_OPTIONS[kind])
    assert (new != strange, folder.is_protected(kind, new)) == (True, True)
    assert folder.errors.endswith(f"holds 5 coins, but this account has not run it: if you have deployed it, add --resume {strange}\n")
    assert folder.start(kind, f"--resume {strange}") == strange


@pytest.mark.parametrize("edition", [Edition.UNPROTECTED, Edition.PROTECTED])
@pytest.mark.parametrize(("poster", "is_resumed"), [(0, True), (1, False)])
def test_earlier_rollup_is_resumed_from_another_folder_if_its_sequencer_has_posted(folder, edition, poster, is_resumed):
    old = folder.earlier("rollup", "", edition)
    folder.forget(old)
    folder.dev("evm_increaseTime", 3601)
    folder.post(poster)
    assert (folder.start("rollup") == old) == is_resumed


def test_protected_rollup_with_the_earlier_rules_is_resumed_and_a_new_one_gets_the_new_rules(folder):
    old = folder.earlier("rollup", "", Edition.PROTECTED)
    for options in ("", "--protect-aliases"):
        assert folder.start("rollup", options) == old
        assert folder.errors.startswith("warning: this rollup is older than protocol version 5")
    assert Settlement(folder.dev.client, 0, folder.start("rollup", "--from 1")).edition() is Edition.REFUNDING


@both_kinds
def test_resume_deploys_nothing_and_rejects_options_that_contradict_the_rollup(folder, kind):
    old = folder.unprotected(kind, f"--from 1 --on 1 {OWN_OPTIONS[kind]}")
    assert folder.start(kind, f"--resume {old}") == old
    for options in ("--from 2", "--protect-aliases"):
        with pytest.raises(InvalidConfig, match=f"these options do not lead to rollup {old}"):
            folder.start(kind, f"--resume {old} {options}")
    with pytest.raises(NoRollup):
        folder.start(kind, f"--resume 0x{'12' * 20}")


@both_kinds
def test_unprotected_rollup_that_the_folder_never_ran_does_not_displace_its_own(folder, kind):
    own = folder.start(kind, OWN_OPTIONS[kind])
    strange = folder.unprotected(kind, OWN_OPTIONS[kind])
    folder.fund()
    folder.forget(strange)
    assert (folder.start(kind, OWN_OPTIONS[kind]), folder.errors) == (own, "")


def test_frozen_unprotected_rollup_is_not_resumed(folder, monkeypatch):
    old = folder.unprotected("zk", "--slots 1")
    folder.fund()
    read = zk._read_stored
    monkeypatch.setattr(zk, "_read_stored", lambda *arguments: read(*arguments)._replace(is_frozen=True))
    assert folder.is_protected("zk", folder.start("zk", "--slots 1"))
    assert f"{old} of this data folder holds 5 coins: it is frozen" in folder.errors


def test_protected_rollup_has_its_own_chain_id_and_knows_aliases(folder):
    plain = folder.unprotected("rollup", "--from 1")
    protecting = folder.start("rollup", "--from 1 --protect-aliases")
    assert len({Settlement(folder.dev.client, 0, each).terms.chain_id for each in (plain, protecting)}) == 2
    call = {"to": protecting, "data": "0x" + artefact("kit/rollup_v2").call("isAlias", (plain,)).hex()}
    assert int(folder.dev("eth_call", call, "latest"), 16) == 0


def test_both_kinds_of_zk_rollup_use_the_stored_key(folder):
    write_key(folder.path / "rollups", 1, ProvingKey([], [], b"", b"", b"", list(VERIFYING_KEY)))
    plain = folder.unprotected("zk", "--slots 1 --from 1")
    protecting = folder.start("zk", "--slots 1 --from 1 --protect-aliases")
    for address, name in ((plain, "kit/zk_rollup"), (protecting, "kit/zk_rollup_v2")):
        assert address == created_address(bytes(32), creation_code(TEST_ACCOUNTS[1].address, 1, 3600, VERIFYING_KEY, name=name))
