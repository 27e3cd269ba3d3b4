"""The options --alloc and --cap-balances of `up`, `genesis` and `dev`, and the warnings about the file."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import click

from primitives.dev_accounts import COIN
from primitives.errors import InvalidConfig
from primitives.evm.proxies import DELEGATION_PREFIX
from shardnet.cli.option_types import UserPath
from shardnet.cli.options import stacked
from shardnet.client.format import counted
from shardnet.cluster.accounts.stored import Accounts

if TYPE_CHECKING:
    from primitives.genesis import GenesisAccount

alloc_options = stacked(
    click.option(
        "--alloc",
        type=UserPath(dir_okay=False, path_type=Path),
        help="Accounts with code, nonces and storage for the genesis of every shard: geth's alloc, or anvil's state.",
    ),
    click.option(
        "--cap-balances",
        "cap_coins",
        type=click.IntRange(1),
        metavar="COINS",
        help="Lower each larger balance of --alloc to this, so that a file with huge balances fits the supply.",
    ),
)


def load_alloc(path: Path | None, cap_coins: int | None, accounts: Accounts | None, *, is_new: bool = True) -> tuple[GenesisAccount, ...]:
    """Return the accounts of --alloc for a network with these own `accounts`. For a new one, warn of each difference from the file."""
    if path is None:
        if cap_coins is not None and is_new:
            click.echo("warning: --cap-balances has no effect without --alloc", err=True)
        return ()
    from node.hosting.dumps import describe_later_block  # slow to import, like the next three
    from node.hosting.predeployed import cap_balances
    from shardnet.cluster.accounts.alloc_file import read_alloc_file
    from shardnet.cluster.accounts.alloc_option import without_public_keys

    file = read_alloc_file(path)
    alloc = without_public_keys(file.accounts, accounts)
    warnings = []
    if omitted := len(file.accounts) - len(alloc):
        problem = f"the genesis omits {counted(omitted, 'accounts')} of --alloc with publicly known keys"
        warnings.append(f"{problem}: check that no such account controls one of the file's contracts")
    if cap_coins is not None and (capped := [account for account in alloc if account.balance > cap_coins * COIN]):
        if is_new:
            _require_no_contracts(capped, path)
        warnings.append(f"--cap-balances lowers {counted(len(capped), 'balances')} to {counted(cap_coins, 'coins')}")
    if file.block and any(account.code for account in alloc):
        warnings.append(describe_later_block("--alloc", file.block))
    for warning in warnings if is_new else ():
        click.echo(f"warning: {warning}", err=True)
    return cap_balances(alloc, cap_coins)


def _require_no_contracts(capped: Sequence[GenesisAccount], path: Path) -> None:
    """Raise `InvalidConfig` if the cap would take coins from a contract, which may owe them. An EIP-7702 account counts as an EOA."""
    contracts = [account for account in capped if account.code and not account.code.startswith(DELEGATION_PREFIX)]
    if contracts:
        others = f" and {len(contracts) - 1:,} more" if contracts[1:] else ""
        problem = f"the cap would take coins that may be owed to others from contract 0x{contracts[0].address.hex()}{others}"
        raise InvalidConfig("--cap-balances", f"{problem}: raise the cap, or edit {path} to remove the contract or lower its balance")
