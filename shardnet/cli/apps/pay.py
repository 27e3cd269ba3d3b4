"""`shardnet pay`: opens, uses and closes payment channels."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from shardnet.cli.option_types import Host
from shardnet.cli.options import AMOUNT, COINS, SHARD, key_option, on_network, open_client, print_json, reporter, shard_of_url
from shardnet.cli.sending import sends
from shardnet.cli.signals import until_ctrl_c
from shardnet.cli.steps import print_steps
from shardnet.client.api.network import get_shard_count
from shardnet.client.format import coins_text, coins_that, counted, show_coins, with_checksum
from shardnet.client.sender import NotCompleted
from shardnet.client.sent.guard import end_preparation
from shardnet.client.tracker import Step, run_steps, wait_for_value

if TYPE_CHECKING:
    from shardnet.apps.payments.home import Home
    from shardnet.apps.payments.party import Party
    from shardnet.apps.payments.rules import Channel

STOP_TIMEOUT_SECONDS = 5.0
"""Time to wait for each background thread at exit. Abandoning a thread is safe: a transaction that it has sent is still mined."""
_KEY = key_option("Account")
_PORT = click.option("--port", type=click.IntRange(0, 65_535), default=8700, show_default=True, help="Port for other parties; 0: any.")
_HOST = click.option("--host", type=Host(), default="127.0.0.1", show_default=True, help="Address to listen on.")
_SHARD = shard_of_url("Shard where the account has its coins.")
_TOWER = click.option("--tower", metavar="URL", default="", help="Watchtower that protects the payments while this command is not running.")


class ChannelId(click.ParamType[bytes]):
    """Option type for the 32-byte id of a payment channel."""

    name = "id"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> bytes:
        try:
            found = value if isinstance(value, bytes) else bytes.fromhex(str(value).removeprefix("0x"))
        except ValueError:
            found = b""
        if len(found) != 32:
            self.fail(f"{value!r} is not the id of a payment channel: copy it from `pay list`", param, ctx)
        return found


_ID = ChannelId()


class _Account:
    """One account's locally stored payment channels, together with clients for the payment channel contract on each shard."""

    def __init__(self, key: str, shard: int, folder: Path, node: int, url: str | None, **settings: Any) -> None:
        import coincurve

        from shardnet.apps.payments.home import Home
        from shardnet.apps.payments.party import Party
        from shardnet.apps.payments.store import Store
        from shardnet.apps.payments.terms import address_of

        self._connect = partial(open_client, folder, node, url)
        client = self._connect()
        secret = coincurve.PrivateKey(bytes.fromhex(key[2:]))
        self._locked = threading.Lock()
        make = cache(lambda shard: Home(client, shard))

        def homes(shard: int) -> Home:
            with self._locked:
                return make(shard)

        homes(shard)  # Raises if the shard does not exist.
        self.key = key
        self.homes = homes
        self.shards = get_shard_count(client)
        self._files = folder / "payments" / address_of(secret.public_key).hex()
        self.store = Store(self._files.with_suffix(".sqlite"))
        self.party: Party = Party(secret, shard, self.store, homes, **settings)
        click.get_current_context().call_on_close(self.party.close)

    def prepared_home(self, shard: int, role: str) -> Home:
        """Return a client of a shard's payment contract, ready to send transactions.

        `role` selects the file that stores pending transactions, so that different `pay` commands can run at the same time.
        """
        from shardnet.apps.payments.home import Home

        home = Home(self._connect(), shard)
        home.prepare(self.key, self._files.with_suffix(f".{role}-{shard}.json"), self._connect())
        return home


@contextmanager
def _serving(
    account: _Account,
    host: str,
    port: int,
    handlers: Any,
    party: Party | None,
    report: Callable[[str], None],
    announce: Callable[[str], None],
) -> Iterator[None]:
    """Run the payment server and the watchtower in background threads during the `with` block.

    `handlers(watchtower)` returns the server's request handlers. `party` is None if the account is only a watchtower for others.
    """
    from shardnet.apps.http import Server
    from shardnet.apps.payments.watchtower import Watchtower

    stopping = threading.Event()
    homes = {shard: account.prepared_home(shard, "watch" if party is None else "serve") for shard in range(account.shards)}
    for shard in homes:
        account.homes(shard)
    guard = Watchtower(account.key, account.homes, account.store, party, homes)
    server = Server(host, port, handlers(guard))
    threads = [threading.Thread(target=server.serve_forever, daemon=True)]
    threads += [threading.Thread(target=guard.run, args=(shard, report, stopping.wait), daemon=True) for shard in range(account.shards)]
    announce(server.url)
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stopping.set()
        server.shutdown()
        server.server_close()
        for thread in threads:
            thread.join(STOP_TIMEOUT_SECONDS)


def _serve(account: _Account, host: str, port: int, handlers: Any, party: Party | None, as_json: bool, what: str) -> None:

    def announce(url: str) -> None:
        print_json({"url": url, "address": "0x" + account.party.address.hex()}) if as_json else click.echo(f"{what} at {url}")

    with _serving(account=account, host=host, port=port, handlers=handlers, party=party, report=reporter(as_json), announce=announce):
        threading.Event().wait()


@click.group(epilog="Example: shardnet pay open http://127.0.0.1:8700 --from 0 --deposit 10")
def pay() -> None:
    """Pay through payment channels: thousands of payments for two transactions.

    Two parties deposit coins in a contract and pay each other with signed vouchers. The chain sees only the result.
    """


@pay.command(epilog="Example: shardnet pay serve --from 1 --shard 1")
@_KEY
@_SHARD
@_HOST
@_PORT
@_TOWER
@on_network
@until_ctrl_c()
def serve(key: str, shard: int, host: str, port: int, tower: str, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Accept payments for an account until Ctrl-C, and claim them on chain if a payer cheats."""
    account = _Account(key, shard, data_dir, node, rpc, tower=tower)
    _serve(
        account=account,
        host=host,
        port=port,
        handlers=lambda _: account.party.handlers,
        party=account.party,
        as_json=as_json,
        what="taking payments",
    )


@pay.command(epilog="Example: shardnet pay hub --from 2 --port 8701")
@_KEY
@_SHARD
@_HOST
@_PORT
@_TOWER
@on_network
@until_ctrl_c()
def hub(key: str, shard: int, host: str, port: int, tower: str, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Accept payments and forward them to parties that have payment channels with this account."""
    account = _Account(key, shard, data_dir, node, rpc, tower=tower, forwards=True)
    _serve(
        account=account,
        host=host,
        port=port,
        handlers=lambda _: account.party.handlers,
        party=account.party,
        as_json=as_json,
        what="forwarding payments",
    )


@pay.command(epilog="Example: shardnet pay watch --from 3 --port 8702")
@_KEY
@_HOST
@_PORT
@on_network
@until_ctrl_c()
def watch(key: str, host: str, port: int, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Run a watchtower, which claims channel payments for payees that are offline. The coins go to the payee, never to the watchtower."""
    account = _Account(key, 0, data_dir, node, rpc)
    _serve(account=account, host=host, port=port, handlers=lambda guard: guard.handlers, party=None, as_json=as_json, what="watching")


@pay.command("open", epilog="Example: shardnet pay open http://127.0.0.1:8700 --from 0 --deposit 10")
@click.argument("url")
@_KEY
@click.option("--deposit", type=COINS, required=True, help="Coins, like 10.")
@_SHARD
@click.option("--home", type=SHARD, default=0, show_default=True, help="Shard that holds the deposits.")
@click.option("--period", type=int, help="Dispute period in seconds when the channel closes.  [default: 600 for a new one]")
@on_network
@sends(is_resumable=True)
def open_channel(
    url: str, key: str, deposit: int, shard: int, home: int, period: int | None, data_dir: Path, node: int, rpc: str | None, as_json: bool
) -> None:
    """Open a payment channel with the party at URL, or add coins to it."""
    from shardnet.apps.payments.home import TRANSACTION_TIMEOUT_SECONDS
    from shardnet.apps.payments.rules import check_period

    if period is not None:
        check_period(period)
    account = _Account(key, shard, data_dir, node, rpc)
    place = account.homes(home)

    def steps() -> Iterator[Step]:
        yield from place.deploy(key)
        channel = account.party.open(url, home, period)
        before = place.state(channel.terms.id, "finalized").deposits[channel.me]
        if deposit:
            end_preparation()
            yield from place.deposit(key, channel.terms, channel.me, deposit, shard)
        is_ready = lambda: place.state(channel.terms.id, "finalized").deposits[channel.me] >= before + deposit or None  # noqa: E731
        wait_for_value(is_ready, "the deposit is not in a final block", TRANSACTION_TIMEOUT_SECONDS)
        account.party.refresh(channel.terms.id)
        name = "0x" + channel.terms.id.hex()
        yield Step("open", f"{coins_that(before + deposit)} ready in payment channel {name}", {"channel": name})

    print_steps(steps(), as_json)


@pay.command(epilog="Example: shardnet pay send 0x…id… --from 0 --amount 0.01 --count 1000")
@click.argument("channel", type=_ID)
@_KEY
@click.option("--amount", "--value", type=AMOUNT, required=True, help="Coins of each payment, like 0.01.")
@click.option("--count", type=click.IntRange(1, 10_000_000), default=1, show_default=True, help="Number of payments.")
@click.option("--to", "url", metavar="URL", help="Pay this party through the hub at the other end.")
@on_network
def send(
    channel: bytes, key: str, amount: int, count: int, url: str | None, data_dir: Path, node: int, rpc: str | None, as_json: bool
) -> None:
    """Pay through a payment channel."""
    account = _Account(key, 0, data_dir, node, rpc)
    started = time.monotonic()
    if url is None:
        run_steps(account.party.pay(channel, amount, count))
    else:
        account.party.send_through(channel, amount, url, count)
    seconds = time.monotonic() - started
    found = account.store.channel(channel)
    if as_json:
        print_json({"payments": count, "seconds": round(seconds, 3)} | _as_json(found))
    else:
        click.echo(f"{counted(count, 'payments')} in {seconds:.2f} s, {count / seconds:,.0f} per second; {_balances(found)}")


@pay.command("list", epilog="Example: shardnet pay list --from 0")
@_KEY
@on_network
def list_channels(key: str, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Show the payment channels of an account, and any coins that they still owe it."""
    from shardnet.apps.payments.following import follow_chain

    account = _Account(key, 0, data_dir, node, rpc)
    for shard in {each.terms.home for each in account.store.channels()}:
        follow_chain(account.store, account.homes(shard))
    found = [each if each.is_over else account.party.refresh(each.terms.id) for each in account.store.channels()]
    waiting = [account.homes(each.terms.home).owed(each.terms.parties[each.me], each.terms.shards[each.me]) for each in found]
    if as_json:
        print_json({"channels": [_as_json(each) | {"owed": coins} for each, coins in zip(found, waiting, strict=True)]})
        return
    for each, coins in zip(found, waiting, strict=True):
        state = "over" if each.is_over else "closing" if each.is_closing else "open"
        click.echo(f"0x{each.terms.id.hex()}  {state}, home shard {each.terms.home}, period {each.terms.period} s; {_balances(each)}")
        if each.is_unbacked:
            click.echo("  takes no payments, because its deposit is not on this chain: pay open starts a new channel")
        if coins:
            click.echo(f"  {coins_text(coins)} could not be paid to shard {each.terms.shards[each.me]}: pay close tries it again")
    if not found:
        click.echo("no payment channels")


@pay.command(epilog="Example: shardnet pay close 0x…id… --from 0")
@click.argument("channel", type=_ID)
@_KEY
@click.option("--silent", is_flag=True, help="Do not notify the other party. Payments that it does not claim in time are refunded.")
@on_network
@sends(is_resumable=True)
def close(channel: bytes, key: str, silent: bool, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Close a payment channel and pay out both parties' balances."""
    from shardnet.apps.errors import Refused
    from shardnet.apps.payments.home import TRANSACTION_TIMEOUT_SECONDS
    from shardnet.apps.payments.watchtower import Watchtower

    account = _Account(key, 0, data_dir, node, rpc)
    found = account.party.refresh(channel)
    now = account.homes(found.terms.home).state(channel)
    if any(found.deposits) and not (now.is_over or any(now.deposits)):
        raise Refused("the channel's deposit is missing from this node's chain, so there is nothing to pay out: use another node")
    home = account.prepared_home(found.terms.home, "close")

    def steps() -> Iterator[Step]:
        if not silent and not home.state(channel).is_over:
            known, amounts, signatures = account.party.finish(channel)
            try:
                yield from home.finish(key, known.terms, amounts, signatures)
            except NotCompleted as error:
                if not home.state(channel).is_over:  # Otherwise the other party closed it first.
                    raise NotCompleted(f"{error}; a new deposit may have reached the channel: run `pay close` again in a minute") from error
        elif not home.state(channel).until:
            yield from home.close(key, found.terms, found.me, account.party.key)
        state = home.state(channel)
        seconds, blocks = state.period_left(home.head())
        if not state.is_over and (seconds or blocks):
            left = f"waiting for the period to end: {seconds} s and at least {counted(blocks, 'blocks')} are left"
            yield Step("waiting", left, {"secondsLeft": seconds, "blocksLeft": blocks})
        guard = Watchtower(key, account.homes, account.store, account.party, {home.shard: home})
        for sentence in guard.end(channel, found.terms.period + TRANSACTION_TIMEOUT_SECONDS):
            yield Step("guarded", sentence, {"event": sentence})
        me = found.terms.parties[found.me]
        shard = found.terms.shards[found.me]
        if waiting := home.owed(me, shard):
            yield from home.withdraw(key, me, shard)
            if home.owed(me, shard):
                raise NotCompleted(f"{coins_text(waiting)} cannot be paid to you on shard {shard} now: run `pay close` again later")
        account.party.refresh(channel)
        yield _closed(home, found)

    print_steps(steps(), as_json)


def _closed(home: Home, channel: Channel) -> Step:
    """Describe what the contract has paid to each party of a settled channel."""
    terms = channel.terms
    name = "0x" + channel.terms.id.hex()
    payouts = home.payouts(terms.id)
    if payouts is None:
        unknown = f"payment channel {name} is over, and the node lacks the old block that shows its payouts"
        return Step("closed", unknown, {"channel": name})
    parts = []
    details = []
    for party in (channel.me, 1 - channel.me):
        address = terms.parties[party]
        shard = terms.shards[party]
        amount = payouts[party]
        is_held = amount > 0 and home.owed(address, shard) >= amount
        verb = "are held until pay close retries, for" if is_held else "went to" if shard == terms.home else "were sent to"
        who = with_checksum("0x" + address.hex())
        parts.append(f"{coins_text(amount)} {verb} {f'you ({who})' if party == channel.me else who} on shard {shard}")
        details.append({"address": "0x" + address.hex(), "shard": shard, "amount": amount, "held": is_held})
    return Step("closed", f"payment channel {name} is over: {', and '.join(parts)}", {"channel": name, "payouts": details})


def _balances(channel: Channel) -> str:
    mine = channel.balances()[channel.me]
    theirs = channel.balances()[1 - channel.me]
    return f"you hold {coins_text(mine)}, and 0x{channel.terms.parties[1 - channel.me].hex()} holds {show_coins(theirs)}"


def _as_json(channel: Channel) -> dict[str, object]:
    mine = channel.balances()[channel.me]
    theirs = channel.balances()[1 - channel.me]
    return {
        "channel": "0x" + channel.terms.id.hex(),
        "with": "0x" + channel.terms.parties[1 - channel.me].hex(),
        "balance": mine,
        "otherBalance": theirs,
        "closing": channel.is_closing,
        "over": channel.is_over,
        "period": channel.terms.period,
        "backed": not channel.is_unbacked,
    }
