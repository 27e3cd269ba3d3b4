"""`shardnet rollup`: runs, watches and uses an optimistic rollup."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import click

from primitives.dev_accounts import COIN
from primitives.errors import InvalidConfig, UserError
from shardnet.cli.options import ADDRESS, AMOUNT, COINS, CONTRACT, SENDER, SHARD, on_network, open_client, print_json
from shardnet.cli.steps import print_steps
from shardnet.client.format import counted, show_coins
from shardnet.client.rpc import Client
from shardnet.client.sender import NotCompleted
from shardnet.client.tracker import Step, TransactionRequest, TransactionTracker

if TYPE_CHECKING:
    from shardnet.apps.rollup.contract import Settlement

Command = TypeVar("Command", bound=Callable[..., Any])
POLL_SECONDS = 0.5
SEQUENCER = "http://127.0.0.1:8600"
SEQUENCER_HINT = "check that rollup start is running, and give the URL that it prints as --sequencer"
_KEY = click.option("--from", "key", type=SENDER, default="0", show_default=True, help="Secret key, or number of a test account.")
_ON = click.option("--on", "shard", type=SHARD, default=0, show_default=True, help="Shard that the rollup settles on.")
_ROLLUP = click.argument("contract", metavar="ROLLUP", type=CONTRACT)
_AMOUNT = click.option("--amount", "--value", type=AMOUNT, required=True, help="Coins, like 1.5.")
_TO = click.option("--to", type=ADDRESS, help="Receiver.  [default: the sender]")


def _on_shard(command: Command) -> Command:
    return _ON(on_network(command))


def _address_of(key: str) -> str:
    from eth_account import Account

    return str(Account.from_key(key).address).lower()


def _reporter(as_json: bool) -> Callable[[str], None]:
    return lambda sentence: print_json({"event": sentence}) if as_json else click.echo(sentence)


def _settlement(contract: str, shard: int, folder: Path, node: int, url: str | None) -> Settlement:
    from shardnet.apps.rollup.contract import Settlement

    return Settlement(open_client(folder, node, url), shard, contract)


@click.group(epilog="Example: shardnet rollup start --on 0")
def rollup() -> None:
    """Run a rollup: a separate, cheaper chain whose blocks are settled on a shard.

    A sequencer builds the blocks, posts them to a contract and stakes a bond. Anyone who proves a posted batch false gets half the bond.
    """


@rollup.command(epilog="Example: shardnet rollup start --on 0 --from 1")
@_KEY
@click.option("--host", default="127.0.0.1", show_default=True, help="Address to listen on.")
@click.option("--port", type=click.IntRange(0, 65_535), default=8600, show_default=True, help="JSON-RPC port; 0: any.")
@click.option("--window", type=click.IntRange(1, 10**8), default=120, show_default=True, help="Seconds in which a batch can be challenged.")
@click.option("--window-blocks", type=click.IntRange(1, 10**8), default=60, show_default=True, help="Minimum blocks in that window.")
@click.option("--bond", type=COINS, default="10", show_default=True, help="Coins that the sequencer loses for a false batch.")
@click.option("--lie-at", type=click.IntRange(1), help="Post a false output for the block with this number.")
@_on_shard
def start(
    key: str, host: str, port: int, window: int, window_blocks: int, bond: int, lie_at: int | None, shard: int, data_dir: Path, node: int,
    rpc: str | None, as_json: bool,
) -> None:  # fmt: skip
    """Run the sequencer of a new or stopped rollup until Ctrl-C.

    The --from account posts the blocks and earns the fees. To resume a rollup, give the same account, shard, challenge window and bond.
    """
    import trio

    from node.rpc.transport.server import require_free
    from shardnet.apps.rollup.contract import Settlement, Terms, address_of, gas_limit_on
    from shardnet.apps.rollup.ledger import chain_id_of, genesis_output
    from shardnet.apps.rollup.sequencer import run

    if not bond:
        raise InvalidConfig("--bond", "without a bond a lie costs nothing: write a number above 0 like 10")
    require_free(host, port, "--port")
    client, sequencer = open_client(data_dir, node, rpc), bytes.fromhex(_address_of(key)[2:])
    first = int(client.call("shard_getNetwork")["shards"][0]["chainId"], 16)
    chain_id = chain_id_of(first + shard, sequencer, window, window_blocks, bond)
    genesis = genesis_output(chain_id, gas_limit_on(client, shard))
    terms = Terms(chain_id, sequencer, genesis, window, window_blocks, bond)
    print_steps(Settlement.deploy(client, shard, key, terms), client.place, as_json)
    settlement = Settlement(client, shard, address_of(terms))
    folder = data_dir / "rollups" / settlement.address

    def started(port: int, chain_id: int) -> None:
        url = f"http://{host}:{port}"
        if as_json:
            print_json({"url": url, "chainId": chain_id, "contract": settlement.address})
        else:
            click.echo(f"rollup {settlement.address}: add {url} with chain id {chain_id} to a wallet")

    try:
        trio.run(run, settlement, folder, key, sequencer, host, port, lie_at, _reporter(as_json), started)
    except BaseExceptionGroup as group:
        cause: BaseException = group
        while isinstance(cause, BaseExceptionGroup):
            cause = cause.exceptions[0]
        raise cause from None


@rollup.command(epilog="Example: shardnet rollup watch 0x…address… --from 2")
@_ROLLUP
@_KEY
@_on_shard
def watch(contract: str, key: str, shard: int, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Re-execute all posted blocks until Ctrl-C, and challenge false ones. The --from account gets the rewards."""
    from shard.database import LevelDatabase
    from shardnet.apps.rollup.follower import Follower, follow
    from shardnet.apps.rollup.ledger import Ledger

    settlement, report = _settlement(contract, shard, data_dir, node, rpc), _reporter(as_json)
    folder = data_dir / "rollups" / f"{contract}-watched"
    ledger = Ledger(LevelDatabase(folder, "remove it and start again"), settlement.terms.chain_id, settlement.gas_limit)
    settlement.require(ledger.entry(0).id)
    follower = Follower(settlement, ledger, key)
    report(f"watching rollup {contract} on shard {shard}")
    safe = 0
    while True:
        try:
            follow(follower, ledger, report)
            is_busy = follower.is_behind or follower.is_paying
        except UserError as error:
            report(f"cannot follow the rollup now: {error}")
            is_busy = False
        if follower.safe > safe:
            report(f"all blocks up to {follower.safe} are valid")
        safe = follower.safe
        if not is_busy:
            time.sleep(POLL_SECONDS)


@rollup.command(epilog="Example: shardnet rollup deposit 0x…address… --from 1 --amount 5")
@_ROLLUP
@_KEY
@_AMOUNT
@_TO
@_on_shard
def deposit(
    contract: str, key: str, amount: int, to: str | None, shard: int, data_dir: Path, node: int, rpc: str | None, as_json: bool
) -> None:
    """Move coins from the shard to the rollup. The sequencer must include the deposit within ten minutes."""
    settlement = _settlement(contract, shard, data_dir, node, rpc)

    def steps() -> Iterator[Step]:
        before = settlement.state().deposits
        receiver = to or _address_of(key)
        yield from settlement.call(key, "deposit", receiver, value=amount)
        sent = _address_of(key), receiver, amount
        mine = [each for each in settlement.deposits(before) if ("0x" + each.sender.hex(), "0x" + each.to.hex(), each.amount) == sent]
        wanted = mine[0].nonce
        while (last := _last(settlement)) is None or last[1] <= wanted:
            time.sleep(POLL_SECONDS)
        yield Step("credited", f"credited on the rollup, whose blocks up to {last[0]} are posted", {"block": last[0]})

    print_steps(steps(), settlement.client.place, as_json)


def _last(settlement: Settlement) -> tuple[int, int] | None:
    """Return (number of the newest posted rollup block, total deposits included so far), or None if nothing is posted."""
    newest = settlement.newest()
    return None if newest is None else (newest.last.number, newest.last.taken)


@rollup.command(epilog="Example: shardnet rollup withdraw 0x…address… --from 1 --amount 2")
@_ROLLUP
@_KEY
@_AMOUNT
@_TO
@click.option("--sequencer", metavar="URL", default=SEQUENCER, show_default=True, help="JSON-RPC address of the rollup.")
@_on_shard
def withdraw(
    contract: str, key: str, amount: int, to: str | None, sequencer: str, shard: int, data_dir: Path, node: int, rpc: str | None,
    as_json: bool,
) -> None:  # fmt: skip
    """Move coins from the rollup to the shard, and wait until its contract pays them."""
    from shard.contracts import OUTBOX, OUTBOX_CONTRACT
    from shard.rollup.rules import CONTRACT, ROLLUP
    from shardnet.client.outbox import transfer

    settlement = _settlement(contract, shard, data_dir, node, rpc)
    chain = Client(sequencer, place=settlement.client.place, option="--sequencer", hint=lambda: SEQUENCER_HINT)
    path, receiver = f"/shard/{ROLLUP}", to or _address_of(key)
    if int(chain.batch([("eth_chainId", ())], path)[0], 16) != settlement.terms.chain_id:
        raise InvalidConfig("--sequencer", f"{sequencer} serves another chain than rollup {contract}: copy both from rollup start")

    def steps() -> Iterator[Step]:
        through, outbox = transfer(CONTRACT, receiver, amount), "0x" + OUTBOX.hex()
        wanted = TransactionRequest(key, outbox, amount, ROLLUP, ROLLUP, b"", "included", through=through, chain="the rollup")
        hash = ""
        for step in TransactionTracker(chain, wanted, 120.0).steps():
            hash = str(step.details.get("hash", hash))
            yield step
        logs = chain.batch([("eth_getTransactionReceipt", (hash,))], path)[0]["logs"]
        topic = "0x" + OUTBOX_CONTRACT.topics["Sent"].hex()
        nonce = next(int(log["topics"][3], 16) for log in logs if log["topics"][0] == topic)
        while settlement.state().paid <= nonce:
            time.sleep(POLL_SECONDS)
        if int(settlement.read("owed", receiver), 16):
            # The receiver's code may need more gas than a batched payout gives it.
            try:
                yield from settlement.call(key, "retry", receiver)
            except NotCompleted as refused:
                sentence = f"{receiver} does not accept coins: it can take them by calling withdraw of the contract {contract}"
                raise NotCompleted(sentence) from refused
        yield Step("paid", f"{show_coins(amount)} coins paid to {receiver} on shard {shard}", {"to": receiver, "amount": amount})

    print_steps(steps(), settlement.client.place, as_json)


@rollup.command(epilog="Example: shardnet rollup status 0x…address…")
@_ROLLUP
@_on_shard
def status(contract: str, shard: int, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Show the posted batches, those that can still be challenged, and pending deposits."""
    settlement = _settlement(contract, shard, data_dir, node, rpc)
    terms, state, last = settlement.terms, settlement.state(), _last(settlement) or (0, 0)
    coins = int(settlement.rpc.call("eth_getBalance", contract, "latest"), 16)
    found = {
        "chainId": terms.chain_id, "sequencer": "0x" + terms.sequencer.hex(), "posted": last[0], "batches": state.batches,
        "open": state.batches - state.settled, "deposits": state.deposits, "waiting": state.deposits - last[1],
        "withdrawalsPaid": state.paid, "coins": coins, "bonds": (state.batches - state.settled) * terms.bond,
    }  # fmt: skip
    if as_json:
        print_json(found)
        return
    click.echo(f"chain id {terms.chain_id}, sequencer {found['sequencer']}, bond {terms.bond / COIN:g} coins")
    posted = f"posted up to block {last[0]} in {counted(state.batches, 'batches')}"
    click.echo(f"{posted}; {found['open']} of them can be challenged or wait for settlement")
    click.echo(f"{counted(state.deposits, 'deposits')}, {found['waiting']} not included yet; {counted(state.paid, 'withdrawals')} paid")
    click.echo(f"{show_coins(coins)} coins in the contract, {show_coins(int(str(found['bonds'])))} of them bonds")
