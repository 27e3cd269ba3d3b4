"""The API's view of proxies. Nothing is stored: each response comes from the chain, so no client can set an implementation."""

from __future__ import annotations

from node.verification.chain import Chain
from node.verification.form import ADDRESS, Form
from node.verification.messages import VerificationError
from node.verification.responses import Body, success
from primitives.api.accounts import ProxyImplementation
from primitives.api.forms import from_json

_ANY = "0x" + "00" * 20


async def _implementations(chain: Chain, address: str) -> list[ProxyImplementation]:
    return from_json(await chain.call("shard_getImplementations", address, "latest"), list[ProxyImplementation])


async def implementation_of(chain: Chain, address: str) -> str:
    """Return the implementation whose ABI applies to a proxy, or an empty text. The slot of ERC-1967 counts even if it names a proxy."""
    found = await _implementations(chain, address)
    stored = [each for each in found if each.kind == "erc1967"]
    return (stored or found)[-1].address if found else ""


async def submit_proxy(form: Form, chain: Chain) -> Body:
    """Respond to `verifyproxycontract` with a `guid`, which holds the proxy's address and the expected implementation."""
    address = form.address("address")
    expected = form.address("expectedimplementation") if form.text("expectedimplementation") else _ANY
    return success(f"{address[2:]}{expected[2:]}".lower())


async def check_proxy(form: Form, chain: Chain) -> Body:
    """Respond to `checkproxyverification`, by comparing the claim in the `guid` with the newest block."""
    guid = form.matching("guid", ADDRESS.removeprefix("0x") * 2, "the result of verifyproxycontract").lower()
    address = f"0x{guid[:40]}"
    expected = f"0x{guid[40:]}"
    found = [each.address for each in await _implementations(chain, address)]
    if not found:
        raise VerificationError(f"{address} is no proxy of a known kind: correct the address, or the URL's shard")
    if expected not in (_ANY, *found):
        raise VerificationError(f"the implementation of {address} is {found[0]}, not {expected}: correct expectedimplementation")
    return success(f"The implementation of {address} is {found[0] if expected == _ANY else expected}")
