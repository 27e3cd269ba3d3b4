"""The contracts of `Samples.sol`, a browser wallet for `shardnet dev`, and helpers for the forms of the contract page."""

import json
import subprocess
from functools import cache
from pathlib import Path
from typing import Any

from shard.contracts.artefacts import Artefact
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.explorer.browser import Page
from tests.e2e.harness import ROOT

WALLET = """(({ account, urls, ids }) => {
  const wallet = window.wallet = { chain: '0x1', known: [], urls, calls: [], sent: [], switches: true, declines: false };
  const forward = async (method, params) => {
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }), headers = { 'content-type': 'application/json' };
    return (await (await fetch(wallet.urls[Math.max(0, ids.indexOf(wallet.chain))], { method: 'POST', headers, body })).json()).result;
  };
  window.ethereum = { async request({ method, params }) {
    wallet.calls.push(method);
    if (method === 'eth_requestAccounts') return [account];
    if (method === 'eth_accounts') return [];
    if (method === 'eth_chainId') return wallet.chain;
    if (method === 'wallet_addEthereumChain') return void wallet.known.push(params[0].chainId);
    if (method === 'wallet_switchEthereumChain') {
      if (!wallet.known.includes(params[0].chainId)) throw { code: 4902, message: 'Unrecognized chain' };
      return void (wallet.switches && (wallet.chain = params[0].chainId));
    }
    if (method === 'eth_sendTransaction' && wallet.declines) throw { code: 4001, message: 'User rejected' };
    if (method === 'eth_sendTransaction') wallet.sent.push(params[0]);
    return forward(method, params);
  } };
})"""
"""A function that installs an EIP-1193 wallet. It starts on chain 1, knows no shard, and does not switch to a chain that it adds."""


@cache
def artifacts() -> dict[str, Any]:
    """Compile the samples, and return their artifacts by name."""
    require_installed("solc", PACKAGES / "solc")
    files = [Path(__file__).with_name("Samples.sol"), *(ROOT / "shardnet/kit/contracts").glob("*.sol")]
    settings = {"outputSelection": {"Samples.sol": {"*": ["abi", "evm.bytecode.object", "evm.deployedBytecode.object"]}}, "viaIR": True}
    given = {"language": "Solidity", "sources": {path.name: {"content": path.read_text()} for path in files}, "settings": settings}
    command = ["node", str(ROOT / "shardnet/kit/solc.cjs"), "--standard-json"]
    output = json.loads(subprocess.run(command, input=json.dumps(given), text=True, capture_output=True, check=True, cwd=ROOT).stdout)
    assert "contracts" in output, output
    return dict(output["contracts"]["Samples.sol"])


def sample(name: str) -> Artefact:
    return Artefact(name, {"abi": artifacts()[name]["abi"], "bytecode": artifacts()[name]["evm"]["bytecode"]["object"]})


def form(function: str) -> str:
    return f"form[data-function={json.dumps(function)}]"


def type_into(page: Page, function: str, texts: dict[str, str]) -> None:
    """Open a function's form, and type into its fields by name."""
    page.wait(f"Boolean(document.querySelector({json.dumps(form(function))}))")
    page.evaluate(f"document.querySelector({json.dumps(form(function))}).closest('details').open = true")
    for name, text in texts.items():
        page.fill(f"{form(function)} input[name={json.dumps(name)}]", text)


def submit(page: Page, function: str, texts: dict[str, str]) -> None:
    type_into(page, function, texts)
    page.click(f"{form(function)} button:enabled")


def wait_result(page: Page, function: str, text: str) -> None:
    page.wait(f"document.querySelector({json.dumps(form(function) + ' .result')})?.textContent.includes({json.dumps(text)})")


def choose(page: Page, selector: str, text: str) -> None:
    """Select the option that contains `text`."""
    page.wait(f"""(() => {{
      const field = document.querySelector({json.dumps(selector)});
      const option = [...field?.options ?? []].find((one) => one.text.includes({json.dumps(text)}));
      if (!option) return false;
      option.selected = true;
      return ['input', 'change'].map((name) => field.dispatchEvent(new Event(name, {{ bubbles: true }}))); }})()""")


def search(page: Page, text: str) -> None:
    page.fill("#query", text)
    page.press("Enter", 13, "\r")
