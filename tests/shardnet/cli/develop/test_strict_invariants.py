"""`init` knows which `fs_permissions` let the kit read `strict_invariants`."""

import pytest

from shardnet.cli.develop.strict_invariants import permission_note
from tests.shardnet.adapters.forge_projects import link_project, output_of
from tests.shardnet.cli.develop.test_init import STRICT

READ_ALL = '{ access = "read", path = "./" }'
PERMISSIONS = {
    "": False,
    READ_ALL: True,
    '{ access = "read", path = "foundry.toml" }': True,
    '{ access = "read-write", path = "src/../foundry.toml" }': True,
    '{ access = true, path = ".." }': True,
    '{ access = "read-write", path = "./deployments" }': False,
    '{ access = "read", path = "foundry" }': False,
    '{ access = "write", path = "." }': False,
    READ_ALL + ', { access = "write", path = "." }': True,
    READ_ALL + ', { access = "none", path = "foundry.toml" }': False,
}
"""Whether each list of permissions lets a test read foundry.toml."""
READER = """
import {cheats} from "shardnet-kit/contracts/testing/Cheats.sol";

contract Reader {
    function test_read() external view {
        (bool success,) = address(cheats).staticcall(abi.encodeWithSignature("readFile(string)", "foundry.toml"));
        require(success);
    }
}
"""


def note_for(folder, settings):
    (folder / "foundry.toml").write_text(settings)
    return permission_note(folder / "foundry.toml")


@pytest.mark.parametrize(("permissions", "may_read"), PERMISSIONS.items())
def test_note_appears_unless_the_kit_may_read_the_setting(tmp_path, permissions, may_read):
    assert (note_for(tmp_path, f"{STRICT}[profile.default]\nfs_permissions = [{permissions}]") is None) == may_read


@pytest.mark.release
@pytest.mark.e2e
def test_forge_agrees_with_the_table_of_permissions(tmp_path):
    link_project(tmp_path)
    (tmp_path / "test/Reader.t.sol").write_text(READER)
    settings = (tmp_path / "foundry.toml").read_text()
    for permissions, may_read in PERMISSIONS.items():
        (tmp_path / "foundry.toml").write_text(f"{settings}fs_permissions = [{permissions}]")
        assert ("[PASS]" if may_read else "[FAIL") in output_of(tmp_path, "forge", "test"), permissions


def test_note_lists_only_the_profiles_that_replace_the_permission(tmp_path):
    settings = f"{STRICT}[profile.default]\nfs_permissions = [{READ_ALL}]\n[profile.ci]\nfs_permissions = []\n[profile.lite]"
    assert note_for(tmp_path, settings).endswith("to fs_permissions in [profile.ci]")


@pytest.mark.parametrize("settings", [STRICT.replace("true", "false"), STRICT + 'profile.default.extends = "base.toml"', STRICT + "["])
def test_no_note_if_the_setting_is_off_or_the_permissions_are_unknown(tmp_path, settings):
    assert note_for(tmp_path, settings) is None


@pytest.mark.parametrize("permissions", ["1", "[1]", "[{ path = 1, access = [] }]", r'[{ path = "\u0000", access = "read" }]'])
def test_malformed_permissions_grant_nothing(tmp_path, permissions):
    assert note_for(tmp_path, f"{STRICT}profile.default.fs_permissions = {permissions}")
