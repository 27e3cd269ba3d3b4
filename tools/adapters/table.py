"""The contracts of each strict adapter. Its artifact carries them to Python, JavaScript and forge, which have no list of their own."""

from __future__ import annotations

from dataclasses import dataclass, field, replace


@dataclass(frozen=True, slots=True)
class Module:
    """Code without state or a constructor, at its own CREATE2 address. It keeps an adapter under the limit of code size."""

    name: str
    is_delegated: bool = False
    """True if the adapter forwards calls to it. Its functions and events then belong to the adapter's ABI."""


@dataclass(frozen=True, slots=True)
class StrictAdapter:
    """The names of an adapter's contracts. Each is in a file of that name under contracts/adapters/strict/STANDARD."""

    name: str
    modules: tuple[Module, ...] = ()
    """A module knows the addresses of those before it."""
    satellites: dict[str, str] = field(default_factory=dict)
    """The contract of each role, in the order in which the adapter's constructor creates them."""


STRICT = {
    "layerzero": StrictAdapter(
        "StrictLayerZeroEndpoint",
        modules=(Module("LayerZeroProtocol"),),
        satellites={
            "blocked_library": "LayerZeroBlockedLibrary",
            "send_library": "LayerZeroSendLibrary",
            "receive_library": "LayerZeroReceiveLibrary",
            "executor": "LayerZeroExecutor",
            "verifier": "LayerZeroVerifier",
        },
    ),
    "erc7786": StrictAdapter("StrictErc7786Gateway"),
    "hyperlane": StrictAdapter(
        "StrictHyperlaneMailbox",
        satellites={
            "gas_paymaster": "HyperlaneGasPaymaster",
            "merkle_tree_hook": "HyperlaneTreeHook",
            "security_module": "HyperlaneDefaultModule",
        },
    ),
}
"""By standard. A variant has its option after a colon."""
STRICT["hyperlane:relayer-gas"] = replace(STRICT["hyperlane"], name="RelayerGasMailbox")
