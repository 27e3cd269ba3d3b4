"""Changes to a shard's state that an upgrade brings (docs/reference/protocol/shards.md#upgrades).

Each step looks at the state to see whether it is due. So it needs no parent block, and has no further effect when it is repeated.
"""

from __future__ import annotations

from primitives.forks import AMSTERDAM, GENESIS_VERSION
from primitives.genesis import GenesisAccount
from primitives.hashing import keccak256
from primitives.headers import EMPTY_CODE_HASH
from primitives.parameters import Parameters
from shard import system
from shard.contracts import DEPLOYER_ADDRESS, DEPLOYER_CODE
from shard.engine.reference.state import ShardState
from shard.engine.state.accounts import Accounts


def migrate(state: ShardState, parameters: Parameters, shard: int) -> None:
    """Install the contracts that the block's version has and the state lacks. Call it before the block's system calls."""
    version = state.context.version
    if version == GENESIS_VERSION:
        return
    accounts = state.accounts
    if state.rules != parameters.block_rules(GENESIS_VERSION):
        originals = system.versioned_contracts(parameters, shard, GENESIS_VERSION)
        for original, wanted in zip(originals, system.versioned_contracts(parameters, shard, version), strict=True):
            _update(accounts, original, wanted)
    # EIP-7997. Where developers edit accounts, the deployer can only be missing on purpose.
    if state.fork.number >= AMSTERDAM.number and not parameters.has_edits and accounts.get_code_hash(DEPLOYER_ADDRESS) == EMPTY_CODE_HASH:
        accounts.set_code(DEPLOYER_ADDRESS, DEPLOYER_CODE)
        accounts.set_nonce(DEPLOYER_ADDRESS, max(1, accounts.get_nonce(DEPLOYER_ADDRESS)))
    accounts.end_transaction()


def _update(accounts: Accounts, original: GenesisAccount, wanted: GenesisAccount) -> None:
    """Give a system contract the code and the words in which `wanted` differs from genesis. Its other storage stays."""
    address = wanted.address
    changed = {slot: word for slot, word in wanted.storage.items() if word != original.storage.get(slot)}
    if wanted.code == original.code:
        # Any other word is already the new one, or a developer's edit.
        changed = {slot: word for slot, word in changed.items() if accounts.get_storage(address, slot) == original.storage.get(slot, 0)}
    elif accounts.get_code_hash(address) == keccak256(wanted.code):
        return
    else:
        accounts.set_code(address, wanted.code)
    for slot, word in changed.items():
        accounts.set_storage(address, slot, word)
