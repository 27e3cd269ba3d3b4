"""Changes to a shard's state that an upgrade brings (docs/reference/protocol/shards.md#upgrades).

Each step looks at the state to see whether it is due. So it needs no parent block, and has no further effect when it is repeated.
"""

from __future__ import annotations

from primitives.forks import AMSTERDAM, GENESIS_VERSION
from primitives.hashing import keccak256
from primitives.headers import EMPTY_CODE_HASH
from primitives.parameters import Parameters
from shard import system
from shard.contracts import DEPLOYER_ADDRESS, DEPLOYER_CODE
from shard.engine.reference.state import ShardState


def migrate(state: ShardState, parameters: Parameters, shard: int) -> None:
    """Install the contracts that the block's version has and the state lacks. Call it before the block's system calls."""
    version = state.context.version
    if version == GENESIS_VERSION:
        return
    accounts = state.accounts
    if parameters.block_rules(version) != parameters.block_rules(GENESIS_VERSION):
        inbox = system.inbox_account(parameters.block_rules(version), shard)
        if accounts.get_code_hash(inbox.address) != keccak256(inbox.code):
            accounts.set_code(inbox.address, inbox.code)
            for slot, word in inbox.storage.items():
                accounts.set_storage(inbox.address, slot, word)
    # EIP-7997. Where developers edit accounts, the deployer can only be missing on purpose.
    if state.fork.number >= AMSTERDAM.number and not parameters.has_edits and accounts.get_code_hash(DEPLOYER_ADDRESS) == EMPTY_CODE_HASH:
        accounts.set_code(DEPLOYER_ADDRESS, DEPLOYER_CODE)
        accounts.set_nonce(DEPLOYER_ADDRESS, max(1, accounts.get_nonce(DEPLOYER_ADDRESS)))
    accounts.end_transaction()
