"""Runs the commands of docs/guide/hosting.md, and of the sections that it leads to, and gives access to the result through HTTPS.

Three things would leave the test's network or change the machine. The engine's clone stands for "Prepare the server". The test starts
Caddy in place of systemd. The download of solc yields npm's build, with this machine's Node.js beside it.
"""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.docker.dockerfile import ROOT
from tests.docker.engine import proxy
from tests.docker.engine.containers import Containers, examples, reference_examples
from tests.docker.engine.images import run
from tests.e2e.clients import PACKAGES

SOLJSON = PACKAGES / "solc/soljson.js"
SOLC = """#!/bin/sh
exec "${0%/*}/npm/node" -e '
const solc = require(process.argv[1]);
const call = (name, ...values) => solc.cwrap(name, "string", ["string", "number", "number"])(...values);
const isVersion = process.argv.includes("--version");
console.log(isVersion ? "Version: " + call("solidity_version") : call("solidity_compile", require("fs").readFileSync(0, "utf8"), 0, 0));
' -- "${0%/*}/npm/soljson.js" "$@"
"""
FACTORY = "0x" + "fa" * 20
ACCOUNTS = {FACTORY: {"balance": "0", "code": "0x602a5f5260205ff3", "storage": {f"0x{n:064x}": f"0x{n:064x}" for n in range(1, 9000)}}}
"""Over a megabyte, which no variable could hold."""


@dataclass
class Hosted:
    """The network behind the proxy."""

    containers: Containers
    url: str
    curl_home: Path
    root_certificate: Path

    def curl(self, *words: str) -> str:
        return run("curl", "-sS", *words, CURL_HOME=str(self.curl_home))

    def rpc(self, method: str, *params: object, shard: int = 0) -> Any:
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
        return json.loads(self.curl(f"{self.url}/shard/{shard}", "-H", "Content-Type: application/json", "-d", body))["result"]

    def api(self, action: str, *options: str, shard: int = 0, **fields: str) -> Any:
        form = [
            word for pair in {"module": "contract", "action": action, **fields}.items() for word in ("--data-urlencode", "=".join(pair))
        ]
        return json.loads(self.curl(f"{self.url}/shard/{shard}/api", *options, *form))


@contextmanager
def following_the_guide(containers: Containers, caddy: Path, folder: Path) -> Iterator[Hosted]:
    """Create the network and its proxy. The shell has a strict umask, and Compose has the override file for SELinux."""
    clone = containers.engine.clone
    (clone / "docker/compilers/npm").mkdir()
    for source in (shutil.which("node"), SOLJSON):
        shutil.copy(source, clone / "docker/compilers/npm")
    (folder / "solc").write_text(SOLC)
    (clone / "accounts.json").write_text(json.dumps(ACCOUNTS))
    readable, selinux = reference_examples("File permissions")
    (clone / ".env").write_text(selinux)
    steps = [
        f'umask 077\ncurl() {{ cp {folder}/solc "$3"; }}\nsudo() {{ [ "$1" = systemctl ] || "$@"; }}\n',
        readable,
        *examples("hosting", "Choose the settings"),
        *reference_examples("Accounts with code"),
        reference_examples("Compilers")[0],
        *examples("hosting", "Start the network"),
        *examples("hosting", "Add HTTPS"),
        'echo "$url"',
    ]
    assert (ROOT / "docs/guide/hosting.md").read_text().count("```sh") == 5, "run the guide's new commands here"
    url = containers.shell("".join(steps).replace("testnet.example.org", proxy.DOMAIN).replace("/etc/caddy", str(folder))).split()[-1]
    containers.await_ready()
    with proxy.serving(caddy, folder) as root:
        yield Hosted(containers, url, folder, root)
