"""OpenRPC's own parser, which MetaMask's API tools use, loads the documents of `rpc.discover`."""

import json
import os

import pytest
import trio

from tests.e2e.explorer.wallet.metamask import CONTROLLERS, need_controllers
from tests.e2e.harness import ROOT
from tests.node.rpc.fake import Client

PARSE = """
import { readFileSync } from "node:fs";
import { parseOpenRPCDocument } from "@open-rpc/schema-utils-js";

const parsed = await parseOpenRPCDocument(JSON.parse(readFileSync(0, "utf8")));
console.log(JSON.stringify(parsed.methods));
"""


@pytest.mark.parametrize("path", ["/shard/0", "/beacon"])
async def test_openrpc_parser_validates_the_document_and_resolves_every_reference(path):
    need_controllers()
    document = await Client().result("rpc.discover", path=path)
    search_path = os.pathsep.join([str(ROOT / ".venv/node22/bin"), os.environ["PATH"]])
    command = ["node", "--input-type=module", "--eval", PARSE]
    done = await trio.run_process(
        command, stdin=json.dumps(document).encode(), capture_stdout=True, cwd=CONTROLLERS, env=os.environ | {"PATH": search_path}
    )
    assert [method["name"] for method in json.loads(done.stdout)] == [method["name"] for method in document["methods"]]
    assert b'"$ref"' not in done.stdout
