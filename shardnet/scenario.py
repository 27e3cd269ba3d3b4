"""The names that a scenario imports, whether it is built in or a user's own file (docs/apps/own-scenario.md).

This module is the public interface. The implementation in `shardnet.apps.scenarios` can change in any release.
"""

from shardnet.apps.scenarios.chain import Receipt
from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.parameters import InvalidParameter, Parameter
from shardnet.apps.scenarios.report import COIN, Cell, Story, Table, show_bp
from shardnet.apps.scenarios.stage import Actor, Contract, Stage
from shardnet.client.format import coins_text, counted

__all__ = [
    "COIN",
    "COINS",
    "Actor",
    "Cell",
    "Contract",
    "InvalidParameter",
    "Parameter",
    "Receipt",
    "Stage",
    "Story",
    "Table",
    "coins_text",
    "counted",
    "show_bp",
]
