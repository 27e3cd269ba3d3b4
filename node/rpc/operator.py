"""The JSON-RPC methods behind `shardnet pool` (docs/guide/troubleshooting.md#dropping-transactions) and `shardnet upgrade`."""

from __future__ import annotations

import hmac
from collections import defaultdict, deque
from collections.abc import Awaitable, Callable, Sequence
from itertools import islice

import msgspec
import trio

from node.core.core import Core
from node.rpc.context import Context, Method
from node.rpc.errors import SERVER, RpcError, invalid_params
from node.rpc.limits import ITEMS_PER_TURN, POOL_LISTED_MAX
from node.rpc.params.forms import data, parse_address, parse_hash, parse_quantity
from p2p.operator_proofs import Challenges, challenge_of, prove_request
from shard.outbox import Space
from shard.pool import PoolTransaction

_LIST = "operator_listTransactions"
_DROP = "operator_dropTransactions"
_CHECK = "operator_checkUpgrade"
_ACCEPT = "operator_acceptUpgrade"


class _Selection(msgspec.Struct, forbid_unknown_fields=True):
    """A filter for pooled transactions. A transaction must match each of the lists; an empty list matches anything."""

    hashes: list[str] = []
    senders: list[str] = []
    targets: list[str] = []
    slow: bool = False


class OperatorMethods:
    """Lists and drops pooled transactions for a caller who has the node's key. Calls are never forwarded to peers."""

    def __init__(self, secret: str, core: Core, flush: Callable[[], Awaitable[None]], bans_max: int) -> None:
        """Create the methods. `flush` waits until the transaction journal is on disk. `bans_max` limits the banned hashes per shard."""
        self._secret = secret
        self._challenges = Challenges()
        self._core = core
        self._flush = flush
        self._banned: defaultdict[int, deque[bytes]] = defaultdict(lambda: deque(maxlen=bans_max))
        """The latest dropped hashes, by shard. They outlive the pool, which a change of committee or a state sync replaces."""

    def host(self, shard: int) -> None:
        """Apply the operator's earlier transaction bans to a shard's new pool. Called when the node starts hosting the shard."""
        pool = self._core.shards[shard].pool
        for transaction_hash in self._banned[shard]:
            pool.ban(transaction_hash, self._core.context.now.monotonic_ms)

    async def release(self, shard: int) -> None:
        """Do nothing when the node stops hosting a shard. The transaction bans are kept in case the node hosts that shard again."""

    def adapt(self, methods: dict[str, Method]) -> dict[str, Method]:
        """Return a copy of `methods` that also has the `operator_*` methods."""
        return methods | {_LIST: Method(self._list, 2), _DROP: Method(self._drop, 3)}

    def authorize(self, method: str, arguments: Sequence[object]) -> None:
        """Raise `RpcError` unless the first argument is an unused proof for this request. If a new challenge helps, it is the `data`."""
        proof, *rest = arguments
        now = trio.current_time()
        if not (isinstance(proof, str) and proof.isascii() and self._challenges.is_valid(challenge_of(proof), now)):
            message = "the request lacks a fresh proof of the node's key: send it with the shardnet command of this node's release"
            raise RpcError(SERVER, message, self._challenges.issue(now))
        if not hmac.compare_digest(proof, prove_request(self._secret, challenge_of(proof), method, rest)):
            raise RpcError(SERVER, "wrong node key: run the command with the --data-dir or --node-key that belongs to this node")
        # Revoking all of them also keeps a request that was held back from undoing this one.
        self._challenges.revoke_all()

    async def _list(self, context: Context, arguments: list[object]) -> object:
        """Return up to `POOL_LISTED_MAX` matching transactions per hosted shard, oldest first, and whether the list is complete."""
        self.authorize(_LIST, arguments)
        try:
            selection = msgspec.convert(arguments[1], _Selection)
        except msgspec.ValidationError as error:
            raise invalid_params(f"invalid argument 1: {error}") from error
        hashes = {parse_hash(each, "hashes") for each in selection.hashes}
        senders, targets = ({parse_address(each, "argument 1") for each in given} for given in (selection.senders, selection.targets))
        listed = []
        is_complete = True
        for shard, pool in self._core.pools.items():
            pooled = (entry.pooled for entry in pool.slow.entries.values()) if selection.slow else pool.by_arrival()
            matching = (
                each
                for each in pooled
                if (not hashes or each.hash in hashes)
                and (not senders or each.sender in senders)
                and (not targets or each.transaction.to in targets)
            )
            found = list(islice(matching, POOL_LISTED_MAX + 1))
            is_complete &= len(found) <= POOL_LISTED_MAX
            limits = self._core.context.parameters.limits(self._core.beacon.upgrades.active)
            deferred = pool.waiting_for_outbox(Space.of_block(limits)) if found else set()
            listed += [_render(shard, each, each.hash in pool.slow.entries, each.hash in deferred) for each in found[:POOL_LISTED_MAX]]
            await trio.lowlevel.checkpoint()
        return {"transactions": listed, "complete": is_complete}

    async def _drop(self, context: Context, arguments: list[object]) -> object:
        """Drop the given transactions from a shard's pool, and ban their hashes. Return how many were in the pool.

        The shard is an argument, because the proof does not cover the URL's path.
        """
        self.authorize(_DROP, arguments)
        shard = parse_quantity(arguments[2], "argument 2", 16)
        if shard >= self._core.context.parameters.shard_count:
            raise invalid_params(f"invalid argument 2: there is no shard {shard}")
        if not isinstance(arguments[1], list) or len(arguments[1]) > POOL_LISTED_MAX:
            raise invalid_params(f"invalid argument 1: want an array of at most {POOL_LISTED_MAX} hashes")
        count = 0
        for place, transaction_hash in enumerate([parse_hash(each, "argument 1") for each in arguments[1]]):
            if place % ITEMS_PER_TURN == 0:
                await trio.lowlevel.checkpoint()
            self._banned[shard].append(transaction_hash)
            if (pool := self._core.pools.get(shard)) is not None:
                count += pool.ban(transaction_hash, self._core.context.now.monotonic_ms)
        await self._flush()
        return count


def upgrade_methods(
    authorize: Callable[[str, Sequence[object]], None],
    refusal: Callable[[int | None], str],
    accept: Callable[[int | None], Awaitable[None]],
    *,
    is_control: bool = False,
) -> dict[str, Method]:
    """Return the two methods for upgrades. Each takes a proof and a block version, or no version to withdraw the acceptance.

    `operator_checkUpgrade` fails whenever `operator_acceptUpgrade` would, and changes nothing.
    """

    def checked(method: str, arguments: list[object]) -> int | None:
        authorize(method, arguments)
        version = None if arguments[1] is None else parse_quantity(arguments[1], "argument 1", 8)
        if why := refusal(version):
            raise RpcError(SERVER, why)
        return version

    async def on_check(context: Context, arguments: list[object]) -> object:
        checked(_CHECK, arguments)
        return True

    async def on_accept(context: Context, arguments: list[object]) -> object:
        await accept(checked(_ACCEPT, arguments))
        return True

    return {_CHECK: Method(on_check, 1, 1), _ACCEPT: Method(on_accept, 1, 1, is_control=is_control)}


def _render(shard: int, pooled: PoolTransaction, is_slow: bool, is_deferred: bool) -> dict[str, object]:
    transaction = pooled.transaction
    return {
        "shard": shard,
        "hash": data(pooled.hash),
        "from": data(pooled.sender),
        "nonce": transaction.nonce,
        "to": None if transaction.to is None else data(transaction.to),
        "gas": transaction.gas_limit,
        "slow": is_slow,
        "deferred": is_deferred,
    }
