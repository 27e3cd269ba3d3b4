"""The genesis of a `dev` network: its parameters, its test accounts and its one validator."""

from __future__ import annotations

import secrets
import time

from pyblst import BlstP2Element

from consensus.signatures import BlsScheme
from node.hosting.predeployed import PREDEPLOYED
from primitives import bls
from primitives.dev_accounts import COIN, FAUCET_ACCOUNT, FAUCET_COINS, TEST_ACCOUNT_COINS, TEST_ACCOUNTS, TEST_MNEMONIC, DevAccount
from primitives.genesis import Genesis, GenesisAccount, GenesisValidator
from primitives.hashing import keccak256
from primitives.parameters import Committees, Parameters
from primitives.rules import NEWEST, VERSIONS
from shard.time_limits import SOLO_CPU_LIMIT_MS

GAS_LIMIT = 150_000_000
STAKE_COINS = 1_000
VALIDATOR_KEY = bls.SecretKey((1).to_bytes(bls.SECRET_KEY_BYTES, "big"))
FEE_ADDRESS = keccak256(b"shardnet dev validator")[-20:]
"""Recipient of tips and rewards. It is not a test account, so that their balances change only as a test expects."""
DELTA_MS = 60_000
"""Assumed network delay. No message travels, so it only keeps views from timing out on a busy machine."""


class KeyOneScheme(BlsScheme):
    """Real BLS signatures by the secret key 1. Such a signature is the message's hash on the curve, which saves a multiplication."""

    def __init__(self) -> None:
        super().__init__({0: VALIDATOR_KEY})

    def sign(self, validator_index: int, message: bytes) -> bytes:
        signature = bytes(BlstP2Element.hash_to_group(message, bls.SIGNATURE_DOMAIN).compress())
        self._own.add(VALIDATOR_KEY.public_key + signature + message)
        return signature

    def aggregate(self, signatures: tuple[bytes, ...]) -> bytes:
        return signatures[0] if len(signatures) == 1 else super().aggregate(signatures)


def derive_accounts(count: int) -> tuple[DevAccount, ...]:
    """Return the first `count` accounts of the test mnemonic. The eleventh is also the faucet."""
    if count <= len(TEST_ACCOUNTS):
        return TEST_ACCOUNTS[:count]
    # These imports take half a second.
    from eth_account.hdaccount import key_from_seed, seed_from_mnemonic
    from eth_keys.datatypes import PrivateKey

    seed = seed_from_mnemonic(TEST_MNEMONIC, "")
    keys = (PrivateKey(key_from_seed(seed, f"m/44'/60'/0'/0/{index}")) for index in range(len(TEST_ACCOUNTS), count))
    return (*TEST_ACCOUNTS, *(DevAccount(key.public_key.to_checksum_address(), key.to_hex()) for key in keys))


def make_genesis(shards: int, chain_id_base: int, accounts: tuple[DevAccount, ...]) -> Genesis:
    """Return a new genesis under the newest rules, in which `accounts` and the faucet have coins on every shard."""
    parameters = Parameters(
        rules_version=NEWEST, rules_draft=VERSIONS[NEWEST].draft, developer_controls=True, shard_count=shards, chain_id_base=chain_id_base,
        gas_limit=GAS_LIMIT, delta_ms=DELTA_MS,
        # A transaction gets half of the build budget at its first attempt, so that none is executed twice.
        build_budget_ms=2 * SOLO_CPU_LIMIT_MS, execution_budget_ms=8 * SOLO_CPU_LIMIT_MS,
        # Sampled seats ignore stakes, so rewards do not change a shard's committee. Each change would cost the shard an empty block.
        committees=Committees.SAMPLED,
    )  # fmt: skip
    coins = dict.fromkeys(accounts, TEST_ACCOUNT_COINS) | {FAUCET_ACCOUNT: FAUCET_COINS}
    funded = [GenesisAccount(address=bytes.fromhex(account.address[2:]), balance=amount * COIN) for account, amount in coins.items()]
    validator = GenesisValidator(
        public_key=VALIDATOR_KEY.public_key, proof_of_possession=VALIDATOR_KEY.prove_possession(), stake=STAKE_COINS * COIN,
        fee_address=FEE_ADDRESS,
    )  # fmt: skip
    return Genesis(
        parameters=parameters, timestamp=int(time.time()), seed=secrets.token_bytes(32), validators=(validator,),
        accounts=(*funded, *PREDEPLOYED),
    )  # fmt: skip
