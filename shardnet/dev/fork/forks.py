"""Opens the remote chains that the shards of a `dev` network fork from. A reset can switch to other remote chains."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from primitives.dev_accounts import FAUCET_ACCOUNT, DevAccount
from primitives.errors import OriginFailed, StartupRefused
from shard.executor.blocks.genesis import FirstBlock
from shardnet.dev.fork.cache import Cache
from shardnet.dev.fork.first_block import first_block
from shardnet.dev.fork.hardfork import slot_offsets
from shardnet.dev.fork.origin import ForkOrigin
from shardnet.dev.fork.pin import Pin, find_pin
from shardnet.dev.fork.provider import Provider
from shardnet.dev.fork.remote import NONCE, Remote
from shardnet.dev.fork.waiting import Waits
from shardnet.dev.rules import InheritedRules
from shardnet.dev.settings import CHAIN_ID_BASE_MAX, DEFAULT_SHARDS, Settings

Opened = tuple[Remote, FirstBlock]


class Forks:
    """Holds each forked shard's remote chain and first local block. It is empty unless the network uses `--fork-url`."""

    def __init__(self, settings: Settings, accounts: Sequence[DevAccount] = ()) -> None:
        self._settings = settings
        self._funded = [each.address.lower() for each in dict.fromkeys((*accounts, FAUCET_ACCOUNT))]
        self.remotes: dict[int, Remote] = {}
        self._first: dict[int, FirstBlock] = {}
        self.next: dict[int, Opened | None] = {}
        """Forks that replace the current ones at the next reset. None ends a shard's fork."""
        self.rules = InheritedRules()
        self.waits = Waits()
        self.on_limit: Callable[[str], None] = lambda limit: None

    def open_all(self, saved: Mapping[int, Pin] | None) -> None:
        """Connect to the chains to fork, or raise UserError. Blocking. If a state file is resumed, `saved` has its fork block by shard."""
        options = self._settings.forks
        name = self._settings.state_file
        if saved is not None and set(saved) != {option.shard for option in options}:
            wanted = " ".join(f"--fork-url {shard}=URL" for shard in sorted(saved)) or "no --fork-url"
            raise StartupRefused(f"{name} does not match the --fork-url options: start with {wanted}, or name another file with --state")
        for option in options:
            pin = None if saved is None else saved[option.shard]
            is_relative = option.block is None or option.block < 0
            try:
                opened = self.open(self.provider(option.url), pin.number if is_relative and pin is not None else option.block)
            except OriginFailed as error:
                raise StartupRefused(str(error)) from error
            if pin is not None and (pin.chain_id, pin.hash) != (opened[0].pin.chain_id, opened[0].pin.hash):
                origin = f"block {pin.number} (0x{pin.hash.hex()}) of chain {pin.chain_id}"
                raise StartupRefused(
                    f"{name} was forked from {origin}, but --fork-url selects a different block or chain: change that option or --state"
                )
            self.next[option.shard] = opened
        self.adopt_next()

    def provider(self, url: str) -> Provider:
        """Return a provider for `url`, with the options of the command line. Raise InvalidConfig if the URL is invalid."""
        return Provider(url, self._settings)

    def open(self, provider: Provider, number: int | None) -> Opened:
        """Open a fork of `provider` at block `number`, or at the latest block if None. Blocking. Raise `OriginFailed` on failure."""
        # Nobody forks the newest block twice, so it is not cached on disk.
        is_cached = number is not None and number >= 0 and self._settings.caches_forks
        pin, block = find_pin(provider, number, self._cache(f"url-{provider.digest}") if is_cached else None)
        # Values are not proven, so those of one provider must not outlive a change to another.
        cache = self._cache(f"{pin.chain_id}-{pin.number}-{pin.hash.hex()}-{provider.digest}" if is_cached else None)
        if not cache.is_empty and provider.has_served and provider.is_development_chain():
            cache.clear()
        remote = Remote(provider, pin, block, cache, self.waits, prefetches=self._settings.prefetches_forks)
        fetched = remote.fetch([f"{NONCE} {address}" for address in self._funded])
        nonces = {bytes.fromhex(address[2:]): int(fetched[f"{NONCE} {address}"], 16) for address in self._funded}
        return remote, first_block(pin, block, nonces, self._settings)

    def _cache(self, name: str | None) -> Cache:
        return Cache(name, lambda limit: self.on_limit(limit))

    def adopt_next(self) -> bool:
        """Switch to the forks that are waiting in `self.next`, at startup or on a reset. Return False if there are none."""
        adopted = self.next
        self.next = {}
        for shard, opened in adopted.items():
            if opened is None:
                del self.remotes[shard], self._first[shard]
            else:
                self.remotes[shard], self._first[shard] = opened
        if adopted:
            self.rules.slot_offsets = slot_offsets(self.remotes)
            self.rules.is_amsterdam = self._settings.hardfork is None and bool(self.rules.slot_offsets)
        return bool(adopted)

    def complete(self, settings: Settings) -> Settings:
        """Return `settings` with defaults for the shard count and base chain id that suit the forked chains. Values that are set stay."""
        if not self.remotes:
            return settings
        shard, remote = next(iter(self.remotes.items()))
        base = (settings.fork_chain_id or remote.pin.chain_id) - shard
        shards = settings.shards or max(DEFAULT_SHARDS, max(self.remotes) + 1)
        return replace(settings, shards=shards, chain_id_base=settings.chain_id_base or (base if 0 < base <= CHAIN_ID_BASE_MAX else None))

    @property
    def pins(self) -> dict[int, Pin]:
        return {shard: remote.pin for shard, remote in self.remotes.items()}

    @property
    def timestamp(self) -> int | None:
        """Unix time of the newest forked block, or None without forks. The clocks of all chains continue from this time."""
        return max((remote.pin.timestamp for remote in self.remotes.values()), default=None)

    def origin(self, shard: int) -> ForkOrigin | None:
        """Return a new `ForkOrigin`, through which a shard's executor reads remote state. Return None if no shard is forked."""
        if self.timestamp is None:
            return None
        return ForkOrigin(shard, dict(self.remotes), self._first.get(shard) or FirstBlock(self.timestamp))

    def describe(self) -> list[dict[str, object]]:
        """Return the forks as `shardnet dev --json` prints them."""
        return [
            {"shard": shard, "url": remote.provider.name, "chainId": remote.pin.chain_id, "block": remote.pin.number}
            for shard, remote in sorted(self.remotes.items())
        ]
