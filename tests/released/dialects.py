"""The code of each kind of error and the shape of its `data`, in every dialect of a development chain."""

import http.client
import json
from contextlib import closing
from typing import Any
from urllib.parse import urlsplit

from tests.released.shapes import ABSENT, shape_of
from tests.shardnet.dev.support import SENDER
from tests.waiting import HANG_TIMEOUT_SECONDS

USER_AGENTS = {"plain": "viem", "Hardhat 2": "hardhat 2.26.0", "Hardhat 3": "Hardhat 3.0.0"}
FAILING_CODE = {"revert": "0x602a5f5260205ffd", "empty revert": "0x5f5ffd", "invalid opcode": "0xfe", "out of gas": "0x5f630100000052"}
_CONTRACT = "0x" + "c0" * 20
_CALL = {"from": SENDER, "to": _CONTRACT}
_LIMITED = _CALL | {"gas": hex(100_000)}
EXECUTIONS = {
    "call": ("eth_call", _LIMITED, "latest"),
    "estimate": ("eth_estimateGas", _LIMITED),
    "send": ("eth_sendTransaction", _LIMITED),
    "send without gas": ("eth_sendTransaction", _CALL),
}
REJECTIONS = {
    "nonce too low": ("eth_sendTransaction", _LIMITED | {"nonce": "0x0"}),
    "insufficient funds": ("eth_sendTransaction", _LIMITED | {"value": hex(2**200)}),
    "too little gas": ("eth_sendTransaction", _CALL | {"gas": "0x1"}),
    "unknown account": ("eth_sendTransaction", _LIMITED | {"from": "0x" + "c1" * 20}),
    "malformed transaction": ("eth_sendRawTransaction", "0x02c0"),
    "unknown block": ("eth_getBalance", SENDER, "0xffffff"),
    "unknown snapshot": ("evm_revert", "0xffffff"),
    "wrong argument": ("eth_getBalance", "0x1", "latest"),
    "unknown method": ("eth_unknown",),
}


def describe(dev_url: str, anvil_url: str) -> dict[str, Any]:
    """Return the errors that each client gets from `shardnet dev` and from `shardnet-anvil`."""
    servers = {"dev": dev_url, "anvil": anvil_url}
    return {server: {client: _errors(url, agent) for client, agent in USER_AGENTS.items()} for server, url in servers.items()}


def _errors(url: str, agent: str) -> dict[str, Any]:
    def call(method: str, *params: Any) -> dict[str, Any]:
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
        with closing(http.client.HTTPConnection(urlsplit(url).netloc, timeout=HANG_TIMEOUT_SECONDS)) as connection:
            connection.request("POST", "/", body, {"content-type": "application/json", "user-agent": agent})
            return json.loads(connection.getresponse().read())

    responses = {}
    for failure, code in FAILING_CODE.items():
        assert "result" in call("anvil_setCode", _CONTRACT, code)
        responses |= {f"{failure}, {name}": call(*request) for name, request in EXECUTIONS.items()}
        signed = call("eth_signTransaction", _LIMITED)["result"]
        responses[f"{failure}, raw send"] = call("eth_sendRawTransaction", signed if isinstance(signed, str) else signed["raw"])
    responses |= {name: call(*request) for name, request in REJECTIONS.items()}
    return {name: _shape(response["error"]) if "error" in response else "no error" for name, response in responses.items()}


def _shape(error: dict[str, Any]) -> dict[str, Any]:
    fields = shape_of([error["data"]], "data") if "data" in error else {"result": ABSENT}
    return {"code": error["code"]} | {place.replace("result", "data", 1): kind for place, kind in fields.items()}
