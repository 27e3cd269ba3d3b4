"""A bundle of the kit runs without the kit's files, as servers and cloud functions are shipped."""

import json
import subprocess

import pytest

from tests.e2e.clients import PACKAGES, ROOT, require_installed
from tests.waiting import HANG_TIMEOUT_SECONDS

KIT = ROOT / "shardnet/kit"


@pytest.mark.parametrize(("entry", "platform", "kind"), [("index", "node", "esm"), ("index", "node", "cjs"), ("actions", "browser", "esm")])
def test_bundle_holds_the_compiled_contracts(entry, platform, kind, tmp_path):
    require_installed("esbuild", PACKAGES / ".bin/esbuild", PACKAGES / "viem")
    (tmp_path / "node_modules").symlink_to(PACKAGES)
    bundle = tmp_path / ("bundle.mjs" if kind == "esm" else "bundle.cjs")
    source = f'import * as kit from "./src/{entry}.js"; console.log(JSON.stringify({{ ...kit }}.tokenAbi));'
    options = ["--bundle", f"--platform={platform}", f"--format={kind}", "--external:viem", f"--outfile={bundle}"]
    subprocess.run([PACKAGES / ".bin/esbuild", *options], input=source, cwd=KIT, text=True, check=True, timeout=HANG_TIMEOUT_SECONDS)
    printed = subprocess.check_output(["node", bundle], cwd=tmp_path, timeout=HANG_TIMEOUT_SECONDS)
    assert json.loads(printed) == json.loads((KIT / "compiled/ShardToken.json").read_text())["abi"]
