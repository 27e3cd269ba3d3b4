"""The walk of each contract, by its name without a version."""

import re

from tests.shard.contracts.kit.walks.dao import DaoWalk
from tests.shard.contracts.kit.walks.deal import DealWalk
from tests.shard.contracts.kit.walks.farm import FarmWalk
from tests.shard.contracts.kit.walks.fund import FundWalk
from tests.shard.contracts.kit.walks.lock import LockWalk
from tests.shard.contracts.kit.walks.market import MarketWalk
from tests.shard.contracts.kit.walks.meter import MeterWalk
from tests.shard.contracts.kit.walks.nft import NftWalk
from tests.shard.contracts.kit.walks.pool import PoolWalk
from tests.shard.contracts.kit.walks.split import SplitWalk
from tests.shard.contracts.kit.walks.subscription import SubscriptionWalk
from tests.shard.contracts.kit.walks.vault import VaultWalk

WALKS = {
    "dao": DaoWalk,
    "deal": DealWalk,
    "farm": FarmWalk,
    "fund": FundWalk,
    "lock": LockWalk,
    "market": MarketWalk,
    "meter": MeterWalk,
    "nft": NftWalk,
    "pool": PoolWalk,
    "split": SplitWalk,
    "subscription": SubscriptionWalk,
    "vault": VaultWalk,
}


def walk_of(version):
    """Return the walk for a file name, such as "pool_v2" or "lock-0.10.0"."""
    return WALKS[re.match("[a-z]+", version)[0]]
