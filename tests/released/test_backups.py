"""Copies of the folders that releases stored can be restored. With a damaged file, they are refused exactly if they could not start."""

import re

import pytest

from tests.released.history import RELEASES, since, with_all_data
from tests.released.test_data import LAST_WITH_ALL_DATA, unpack
from tests.shardnet.backups.support import names_in, restore_damaged, run, starts, warnings_of

pytestmark = pytest.mark.release

MISSING_LOG = re.compile(r".*/backup/(supervisor\.log|node-\d/(node\.log|node\.out|[^/]+/LOG)) was backed up, but is missing")
"""The archives omit text logs, but a backup's checksums still list them."""


def restore(folder, home):
    """Restore `folder` into `home`. Return the warnings, except those about omitted logs."""
    return [warning for warning in warnings_of("restore", folder, "--data-dir", home) if not MISSING_LOG.fullmatch(warning)]


@pytest.mark.parametrize("release", RELEASES)
def test_every_folder_of_a_release_is_restored_without_a_warning(release, tmp_path):
    unpack(release, tmp_path)
    for folder in [path for path in tmp_path.iterdir() if path.is_dir()]:
        home = folder.with_suffix(".new")
        assert restore(folder, home) == []
        assert starts(home)


@pytest.mark.parametrize("release", with_all_data(since("0.6.0")))
def test_checksums_written_by_a_release_reveal_a_changed_file(release, tmp_path):
    unpack(release, tmp_path)
    settings = tmp_path / "backup/node-0/node.toml"
    settings.write_text(settings.read_text() + "# Edited.\n")
    assert restore(tmp_path / "backup", tmp_path / "new") == [f"{settings} has changed since the backup"]


@pytest.mark.parametrize("way", ["missing", "cut"])
@pytest.mark.parametrize("name", ["solo", "backup"])
def test_backup_with_any_one_damaged_file_is_refused_or_starts(name, way, tmp_path):
    unpack(LAST_WITH_ALL_DATA, tmp_path)
    saved = tmp_path / "saved"
    run("backup", saved, "--data-dir", tmp_path / name)
    paths = [*names_in(saved, "*"), *names_in(saved, "node-0/**/*")]
    assert {restore_damaged(saved, path, way) for path in paths if way == "missing" or (saved / path).is_file()} == {False, True}
