"""Every checkout has the same bytes, and neither git nor the image takes the secrets of the guides."""

import re
from fnmatch import fnmatch
from pathlib import Path

import pytest

from tests.docker.clones import git
from tests.docker.dockerfile import ROOT

SECRETS = (
    ".env",
    "mnemonic.txt",
    "backup-1.tar",
    "backup-2/node-0/validator-keys.json",
    ".shardnet.replaced-20270101-120000-abcd/node-0/validator-keys.json",
    "network/test-accounts.json",
    "growing/node-0/faucet.key",
    "10.0.0.2/node-2/validator-keys.json",
    "observer/node.key",
    "manifests/keys.yaml",
    "new-validator.json",
    "fifth.json",
)


@pytest.mark.parametrize("setting", ["core.autocrlf=true", "core.eol=crlf"])
def test_line_end_settings_change_no_kind_of_file(setting: str, tmp_path: Path) -> None:
    entries = [line.split(maxsplit=3) for line in git("ls-files", "--stage").splitlines()]
    samples = {(Path(name).parent.parts[:2], Path(name).suffix): (name, blob) for _, blob, _, name in entries}
    names, blobs = zip(*samples.values(), strict=True)
    git("-c", setting, "checkout-index", f"--prefix={tmp_path}/", *names)
    written = git("hash-object", "--no-filters", *(str(tmp_path / name) for name in names)).split()
    assert [name for name, blob, found in zip(names, blobs, written, strict=True) if blob != found] == []


def test_recorded_data_is_added_with_its_own_line_ends() -> None:
    words = "-c", "core.autocrlf=true", "hash-object", "--stdin"
    assert git(*words, "--path", "tests/released/data/new.txt", given="a\r\n") == git(*words, "--no-filters", given="a\r\n")


def test_git_ignores_secrets_in_any_folder_and_no_tracked_file() -> None:
    paths = [folder + name for folder in ("", "docs/examples/tickets/") for name in SECRETS]
    assert git("check-ignore", *paths).splitlines() == paths
    assert git("ls-files", "--cached", "--ignored", "--exclude-per-directory=.gitignore") == ""


def test_new_projects_ignore_the_secrets_too(tmp_path: Path) -> None:
    git("init", str(tmp_path))
    (tmp_path / ".gitignore").write_text((ROOT / "shardnet/template-shared/gitignore.in").read_text())
    # This name is only an example of one guide.
    paths = [name for name in SECRETS if name != "fifth.json"]
    assert git("-C", str(tmp_path), "check-ignore", *paths).splitlines() == paths


def test_image_ignores_secrets_in_the_folders_that_it_copies() -> None:
    after_exceptions = (ROOT / ".dockerignore").read_text().rpartition("\n!")[2].splitlines()
    patterns = [line.removeprefix("**/") for line in after_exceptions if line.startswith("**/")]
    assert [name for name in SECRETS if not any(fnmatch(part, each) for part in name.split("/") for each in patterns)] == []


def test_git_ignores_the_backups_of_the_examples() -> None:
    text = "".join((ROOT / "docs" / page).read_text() for page in ("reference/commands.md", "guide/backups.md"))
    names = re.findall(r"shardnet (?:backup|restore) (\w\S*)", text)
    assert git("check-ignore", *names).splitlines() == names
