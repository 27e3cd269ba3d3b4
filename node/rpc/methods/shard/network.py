"""The shard_* methods that describe the whole network. Every endpoint serves them."""

from __future__ import annotations

import functools

import msgspec
from msgspec.structs import replace

from node.backend.interface import ShardBackend
from node.backend.turns import charge
from node.backend.values import BeaconHead
from node.executors.requests.reads import Account, AccountsPage
from node.rpc.context import Context
from node.rpc.declarations import Cost, Forwarding, network_method
from node.rpc.earliest import EARLIEST, at_earliest
from node.rpc.errors import RpcError, invalid_params
from node.rpc.limits import ACCOUNTS_PER_PAGE_MAX
from node.rpc.params.forms import data, parse_address, parse_hash, parse_number_or_tag, parse_quantity
from node.rpc.render import block_id
from node.rpc.replays import replays_of
from primitives.api.accounts import AccountPage, Balances, CoinsInFlight, ShardBalance, Supply
from primitives.api.forms import Quantity, Signed
from primitives.api.network import BeaconOverview, Network, PoolSize, PublicAccount, ShardOverview
from shard.views import small


def _shard_overview(context: Context, number: int, shard: ShardBackend | None, head: BeaconHead) -> ShardOverview:
    crosslink = head.crosslinks[number]
    overview = ShardOverview(
        shard=Quantity(number),
        chain_id=Quantity(context.backend.genesis.parameters.chain_id(number)),
        endpoint=f"/shard/{number}",
        hosted=shard is not None,
        committee=[Quantity(index) for index in context.backend.committee(number)],
        latest=None,
        safe=None,
        finalized=block_id(crosslink.block),
        base_fee_per_gas=Quantity(crosslink.base_fee),
        pool=None,
    )
    if shard is None:
        share = context.backend.joining(number)
        return overview if share is None else replace(overview, joining=Quantity(100 * share))
    heads = shard.heads()
    pool = shard.pool_counts()
    return replace(
        overview,
        latest=block_id(heads.latest),
        safe=block_id(heads.safe),
        finalized=block_id(heads.finalized),
        base_fee_per_gas=Quantity(heads.base_fee),
        pool=PoolSize(pending=Quantity(pool.pending), queued=Quantity(pool.queued)),
    )


@network_method("shard_getNetwork() -> object")
async def get_network(context: Context, arguments: list[object]) -> Network:
    """Each shard's endpoint, head blocks, base fee, committee and pool status, plus the head of the beacon chain."""
    backend = context.backend
    head = backend.beacon_head()
    parameters = backend.genesis.parameters
    faucet = context.faucet.payer if parameters.devnet else None
    return Network(
        genesis_root=data(backend.genesis.root),
        shard_count=Quantity(parameters.shard_count),
        ready=backend.is_ready(),
        peers=Quantity(backend.peers()),
        faucet=None if faucet is None else data(faucet),
        test_accounts=[PublicAccount(Quantity(each.index), data(each.address)) for each in context.public_accounts.offered],
        beacon=BeaconOverview(
            chain=Quantity(parameters.beacon),
            chain_id=Quantity(parameters.chain_id(parameters.beacon)),
            endpoint="/beacon",
            head=block_id(head.block),
            epoch=Quantity(head.epoch),
            committee=[Quantity(index) for index in backend.committee(parameters.beacon)],
        ),
        shards=[_shard_overview(context, number, shard, head) for number, shard in context.hosted()],
        replaying=replays_of(backend) or msgspec.UNSET,
        reverts=Quantity(context.hub.reverts) if parameters.developer_controls else msgspec.UNSET,
    )


async def _account(context: Context, number: int, shard: ShardBackend | None, address: bytes, tag: int | str) -> tuple[int, int] | None:
    """Return an account's balance in wei and its nonce, from a peer if the shard is not hosted here. Return None if unavailable."""
    if shard is not None:
        account = await shard.request(Account(tag, address))
        return None if account is None else (int.from_bytes(account.balance, "big"), account.nonce)
    if context.remote is None:
        return None
    try:
        names = ("eth_getBalance", "eth_getTransactionCount")
        call = [data(address), hex(tag) if isinstance(tag, int) else tag]
        found = [(await context.remote.call(number, name, [call]))[0] for name in names]
        balance, nonce = (parse_quantity(msgspec.json.decode(part, type=str), "answer") for part in found if isinstance(part, msgspec.Raw))
    except (RpcError, ValueError):
        return None
    return balance, nonce


@network_method("shard_getBalances(address, block?) -> object")
async def get_balances(context: Context, arguments: list[object]) -> Balances:
    """Balance and nonce of an account on every shard, and the total."""
    address = parse_address(arguments[0], "argument 0")
    tag = "latest" if arguments[1] is None else parse_number_or_tag(arguments[1], "argument 1")
    if isinstance(tag, int):
        raise invalid_params("invalid argument 1: want a block tag such as latest, because a block number applies to only one shard")
    charge(context.backend.genesis.parameters.shard_count - 1)
    entries = []
    total = 0
    for number, shard in context.hosted():
        read = functools.partial(_account, context, number, shard, address)
        account = await (at_earliest(context, number, read) if tag == EARLIEST else read(tag))
        if account is not None:
            total += account[0]
        entries.append(
            ShardBalance(
                shard=Quantity(number),
                chain_id=Quantity(context.backend.genesis.parameters.chain_id(number)),
                balance=None if account is None else Quantity(account[0]),
                nonce=None if account is None else Quantity(account[1]),
            )
        )
    return Balances(address=data(address), shards=entries, total=Quantity(total))


@network_method("shard_getSupply() -> object")
async def get_supply(context: Context, arguments: list[object]) -> Supply:
    """Breakdown of the coin supply in wei: the amounts in shards, messages, stakes and treasury, and those issued and burned."""
    terms = context.backend.supply()
    return Supply(
        beacon=block_id(terms.block),
        crosslinks=[block_id(crosslink) for crosslink in terms.crosslinks],
        shards=[Quantity(value) for value in terms.shards],
        in_flight=[CoinsInFlight(*map(Quantity, channel)) for channel in terms.in_flight],
        stakes=Quantity(terms.stakes),
        unclaimed=Quantity(terms.unclaimed),
        fee_pool=Quantity(terms.fee_pool),
        treasury=Quantity(terms.treasury),
        genesis=Quantity(terms.genesis),
        issued=Quantity(terms.issued),
        burned=Quantity(terms.burned),
        imbalance=Signed(terms.imbalance),
    )


@network_method("shard_getAccountsPage(blockNumber, after?, count?) -> object", cost=Cost.HEAVY, forwarding=Forwarding.TO_HOST)
async def get_accounts_page(context: Context, arguments: list[object]) -> AccountPage:
    """Total balance of one page of the shard's accounts at a block, for auditing the coin supply."""
    number = parse_number_or_tag(arguments[0], "argument 0")
    if not isinstance(number, int):
        raise invalid_params("invalid argument 0: want a block number, because a tag could move to another block between pages")
    after = None if arguments[1] is None else parse_hash(arguments[1], "argument 1")
    count = ACCOUNTS_PER_PAGE_MAX if arguments[2] is None else parse_number_or_tag(arguments[2], "argument 2")
    if not isinstance(count, int) or not 1 <= count <= ACCOUNTS_PER_PAGE_MAX:
        raise invalid_params(f"invalid argument 2: want 1 to {ACCOUNTS_PER_PAGE_MAX} accounts per page")
    page = await context.shard().request(AccountsPage(number, after, count))
    return AccountPage(
        accounts=Quantity(page.accounts), sum=Quantity(small(page.balance)), next=None if page.last is None else data(page.last)
    )
