"""Gives a copy that root has made to the owners of its originals.

Copies follow links, and a user can link to any file. So an owner always comes from the file that was opened. Owners are changed last,
while only root can reach the copy, and through file descriptors, so that no link can redirect the change.
"""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Mapping
from pathlib import Path

_NO_OWNERS = (errno.EPERM, errno.EINVAL, errno.ENOTSUP, errno.ENOSYS)
"""Errors of file systems without owners, and of containers that may not change them."""


def keep_owners(outer: int, name: str, originals: Mapping[Path, os.stat_result]) -> bool:
    """Set the owners in the copy `name`, inside the open folder `outer`. Return False if the system does not allow it.

    `originals` has the status of each copied file and folder, by its path in the copy.
    """
    if os.fstat(outer).st_uid != 0:
        # The file system maps root to another user, or somebody has replaced the folder.
        return all(status.st_uid == os.fstat(outer).st_uid for status in originals.values())
    is_kept = True
    for place, _, files, descriptor in os.fwalk(name, topdown=False, dir_fd=outer):
        folder = Path(place).relative_to(name)
        for entry in (*files, "."):
            owner = originals.get(folder / entry) or _owner_of_additions(folder, originals)
            if owner is not None:
                is_kept &= _change_owner(descriptor, entry, owner)
    return is_kept


def _change_owner(folder: int, name: str, owner: os.stat_result) -> bool:
    try:
        os.chown(name, owner.st_uid, owner.st_gid, dir_fd=folder, follow_symlinks=False)
    except OSError as error:
        if error.errno not in _NO_OWNERS:
            raise
        return owner.st_uid == 0
    return True


def _owner_of_additions(folder: Path, originals: Mapping[Path, os.stat_result]) -> os.stat_result | None:
    """Return the owner for the files that the command has added to `folder`, or None if root keeps them.

    Checksums and new tables derive from the folder's other files. So its owner gets them only if that user may read all of those.
    """
    owner = originals.get(folder)
    sources = (status for path, status in originals.items() if path.is_relative_to(folder))
    return owner if owner is not None and all(_may_read(owner, status) for status in sources) else None


def _may_read(user: os.stat_result, file: os.stat_result) -> bool:
    return file.st_uid == user.st_uid or bool(file.st_mode & (stat.S_IRGRP if file.st_gid == user.st_gid else stat.S_IROTH))
