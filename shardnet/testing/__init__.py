"""A Python API for testing cross-shard applications. It mirrors the kit's TypeScript API (docs/guide/developing.md#test).

    with start_network(shards=2) as network:
        counter = network.deploy_everywhere("Counter", args=[10])
        sent = counter.on[0].write.addOn(1, 3, value=10**16)
        call, result = network.wait_for_messages(sent)
        assert call.success, call.reason

The entry point is `network.Network`, which builds on the `shards`, `contracts` and `messages` modules. `process` runs `shardnet dev`.
`values` converts between Python and ABI values. `explore` runs steps and checks for the search in `dev`.
`following` waits for messages, and `call_trees` traces them. `adapters` and `jobs` serve LayerZero, Hyperlane and ERC-7786.
`scripts` runs forge scripts.

`plugin` is an automatically registered pytest plugin. Its `shardnet` fixture provides one network per test process, and `isolation` undoes
each test's changes. Only these two modules need pytest. Every pytest run in the environment imports them and this module, so all three
import the rest of shardnet lazily.

Expected failures raise `primitives.errors.UserError`. A reverted call or transaction raises its subclass `Reverted`.
"""

from __future__ import annotations

import importlib
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from shardnet.client.adapters.pending import Job
    from shardnet.client.api.held import HeldMessage
    from shardnet.client.scripts.forge import ScriptFailed
    from shardnet.testing.adapters import Adapter
    from shardnet.testing.builds import StaleBuildWarning, read_artifact
    from shardnet.testing.call_trees import CallTree
    from shardnet.testing.contracts import Contract, Deployed
    from shardnet.testing.explore.records import Exploration, OrderFailed, Step
    from shardnet.testing.following import Progress
    from shardnet.testing.messages import Message
    from shardnet.testing.network import Network, connect, start_network
    from shardnet.testing.scripts import ScriptRun
    from shardnet.testing.shards import Reverted, Shard, Transaction

__all__ = [
    "Adapter",
    "CallTree",
    "Contract",
    "Deployed",
    "Exploration",
    "HeldMessage",
    "Job",
    "Message",
    "Network",
    "OrderFailed",
    "Progress",
    "Reverted",
    "ScriptFailed",
    "ScriptRun",
    "Shard",
    "StaleBuildWarning",
    "Step",
    "Transaction",
    "connect",
    "read_artifact",
    "start_network",
]
_MODULES = ("contracts", "builds", "network", "adapters", "messages", "explore.records", "scripts", "shards")
"""The first module with a name provides it. Later ones import another `Contract` and another `read_artifact`."""


def __getattr__(name: str) -> object:
    for module in _MODULES if name in __all__ else ():
        from shardnet.hidden_packages import naming_hidden_packages

        with naming_hidden_packages(ImportError):
            if found := getattr(importlib.import_module(f"{__name__}.{module}"), name, None):
                return found
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
