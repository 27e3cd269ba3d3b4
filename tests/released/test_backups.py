"""Copies of the folders that releases stored can be restored. With a damaged file, they are refused exactly if they could not start."""

import pytest

from tests.released.kept import RELEASES
from tests.released.test_data import unpack
from tests.shardnet.backups.support import names_in, restore_damaged, run, starts, warnings_of

pytestmark = pytest.mark.release


@pytest.mark.parametrize("release", RELEASES)
def test_every_folder_of_a_release_is_restored_without_a_warning(release, tmp_path):
    unpack(release, tmp_path)
    for folder in [path for path in tmp_path.iterdir() if path.is_dir()]:
        home = folder.with_suffix(".new")
        assert warnings_of("restore", folder, "--data-dir", home) == []
        assert starts(home)


@pytest.mark.parametrize("way", ["missing", "cut"])
@pytest.mark.parametrize("name", ["solo", "backup"])
def test_backup_with_any_one_damaged_file_is_refused_or_starts(name, way, tmp_path):
    unpack("c7957ad", tmp_path)
    saved = tmp_path / "saved"
    run("backup", saved, "--data-dir", tmp_path / name)
    paths = [*names_in(saved, "*"), *names_in(saved, "node-0/**/*")]
    assert {restore_damaged(saved, path, way) for path in paths if way == "missing" or (saved / path).is_file()} == {False, True}
