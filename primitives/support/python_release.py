"""Refuses the releases of Python on which valid transactions fail.

CPython 3.12.0 to 3.12.2 limit recursion through C code to 1,500 levels, whatever `sys.setrecursionlimit` says. py-evm recurses for each
call between contracts, and so fails at about half of the EVM's 1,024 nested calls. A node could then not follow its peers' blocks.
The package's metadata excludes these releases too, but an environment's interpreter can change after the installation.
"""

from __future__ import annotations

from sys import version_info

from primitives.errors import StartupRefused


def check_python_release() -> None:
    """Raise StartupRefused if this interpreter cannot execute deeply nested calls between contracts."""
    if (3, 12) <= version_info[:3] < (3, 12, 3):
        raise StartupRefused(
            f"Python 3.12.{version_info[2]} cannot execute deeply nested contract calls: "
            "install shardnet again with Python 3.13, 3.12.3 or a later 3.12, or 3.11"
        )
