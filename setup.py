"""Build step that adds the benchmarks to the wheel. The package's metadata is in pyproject.toml."""

import shutil
from pathlib import Path

from setuptools import setup
from setuptools.command.build_py import build_py

BUNDLED = ("benchmarks/**/*.py", "benchmarks/**/*.json", "docs/examples/*/*.json")
"""The benchmarks and the contracts that they deploy, or that the explorer decodes. MANIFEST.in lists the same files."""


class BuildWithBenchmarks(build_py):
    """Copies the benchmarks to shardnet/bundled, where `shardnet bench` finds them without a top-level name in site-packages."""

    def run(self) -> None:
        if not self.editable_mode:
            # Modules of an earlier build would end up in the wheel, and the JSON-RPC registry imports every module that it finds.
            shutil.rmtree(self.build_lib, ignore_errors=True)
        super().run()
        if self.editable_mode:
            return
        for source in (path for pattern in BUNDLED for path in Path().glob(pattern)):
            target = Path(self.build_lib, "shardnet", "bundled", source)
            self.mkpath(str(target.parent))
            self.copy_file(str(source), str(target))


setup(cmdclass={"build_py": BuildWithBenchmarks})
