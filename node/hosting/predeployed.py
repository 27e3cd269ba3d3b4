"""The accounts of a new genesis: funded ones, contracts that Ethereum tools expect on every chain, and the operator's."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from operator import attrgetter

from primitives.dev_accounts import COIN
from primitives.errors import InvalidConfig
from primitives.genesis import SUPPLY_LIMIT, Genesis, GenesisAccount
from shard.contracts import DEPLOYER_ADDRESS, DEPLOYER_CODE

DETERMINISTIC_DEPLOYER = GenesisAccount(address=DEPLOYER_ADDRESS, nonce=1, code=DEPLOYER_CODE)
"""The standard CREATE2 factory, which `forge script` uses to deploy to the same address on every chain.

It is predeployed because its usual deployment transaction has no chain id, which shards reject
(github.com/Arachnid/deterministic-deployment-proxy).
"""
PREDEPLOYED = (DETERMINISTIC_DEPLOYER,)


def genesis_accounts(balances: Mapping[str, int], faucet: str, alloc: Sequence[GenesisAccount]) -> tuple[GenesisAccount, ...]:
    """Return the accounts of a new genesis: the funded ones in their order, the predeployed contracts, and the rest of `alloc`.

    `balances` has wei by hexadecimal address. An account of `alloc` replaces a funded one, which keeps its coins if it would have none.
    The faucet never loses coins. Raise `InvalidConfig` if it would get code.
    """
    listed = {account.address: account for account in alloc}
    funded = []
    for written, wei in balances.items():
        address = bytes.fromhex(written[2:])
        account = listed.pop(address, None) or GenesisAccount(address=address, balance=wei)
        is_faucet = written.lower() == faucet.lower()
        if is_faucet and account.code:
            raise InvalidConfig("--alloc", f"account 0x{address.hex()} is the faucet's, and cannot have code: remove it from the file")
        keeps_coins = account.balance < wei and (is_faucet or not account.balance)
        funded.append(account.model_copy(update={"balance": wei}) if keeps_coins else account)
    return (*funded, *PREDEPLOYED, *listed.values())


def cap_balances(alloc: Sequence[GenesisAccount], coins: int | None) -> tuple[GenesisAccount, ...]:
    """Return `alloc` with each balance lowered to at most `coins`. None changes nothing."""
    if coins is None:
        return tuple(alloc)
    return tuple(each.model_copy(update={"balance": coins * COIN}) if each.balance > coins * COIN else each for each in alloc)


def advise_cap(balances: Mapping[str, int], faucet: str, alloc: Sequence[GenesisAccount], shards: int, staked_wei: int) -> str | None:
    """Return the remedy for too large a supply: the highest power of ten that is a sufficient cap on `alloc`. None if no cap is."""
    for digits in reversed(range(len(str(SUPPLY_LIMIT // COIN)))):
        accounts = genesis_accounts(balances, faucet, cap_balances(alloc, 10**digits))
        if shards * sum(account.balance for account in accounts) + staked_wei < SUPPLY_LIMIT:
            return f"set --cap-balances to {10**digits} or less, which lowers larger balances of --alloc to that many coins"
    return None


def has_accounts(genesis: Genesis, accounts: Sequence[GenesisAccount]) -> bool:
    """Return whether a genesis has exactly these accounts, in any order."""
    return sorted(genesis.accounts, key=attrgetter("address")) == sorted(accounts, key=attrgetter("address"))
