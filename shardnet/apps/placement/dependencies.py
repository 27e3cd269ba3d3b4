"""Finds the DELEGATECALL targets that must move along with a group of contracts (docs/guide/placement.md#move-a-contract)."""

from __future__ import annotations

from collections.abc import Sequence

from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.moving.records import GROUP_MAX
from shard.moving.stubs import decode_stub
from shard.placement.delegation import ADDRESS_MASK, BEACON_SLOT, IMPLEMENTATION, IMPLEMENTATION_SLOTS, Origin, Slot, delegation_targets
from shardnet.client.api.network import get_shard_count
from shardnet.client.api.placement import find_users
from shardnet.client.rpc import Client, ShardClient, suppress_unless_busy

DEPENDENCIES_MAX = 256
"""Maximum number of contracts whose code is searched for one move."""
_FACET_ADDRESSES, _FACETS = (keccak256(signature)[:4] for signature in (b"facetAddresses()", b"facets()"))


class Dependencies:
    """Finds the contracts that must also be on the new shard when contracts move: libraries, proxy targets and proxy beacons."""

    def __init__(self, client: Client, group: Sequence[str], target: int) -> None:
        self._client = client
        self._group = list(group)
        self._target = target
        self._source = 0
        self._codes: dict[tuple[int, str], bytes] = {}
        self._needed: dict[str, str] = {}
        """Each dependency, with a contract that needs it."""
        self._beacons: list[str] = []

    def missing(self) -> list[str]:
        """Return the dependencies that are missing on the target shard. Raise `UserError` if the move would break any contract."""
        shards = range(get_shard_count(self._client))
        homes = {shard for shard in shards for contract in self._group if self._code(shard, contract)}
        if len(homes) != 1 or self._target in homes or self._target not in shards:
            return []  # shard_buildMove explains what is wrong.
        (self._source,) = homes
        undetermined = [contract for contract in self._group if not self._search(contract)]
        # An implementation runs on its proxy's storage, so its own storage need not determine anything.
        undetermined = [contract for contract in undetermined if contract not in self._needed]
        # The list of beacons grows if a beacon is a proxy itself.
        undetermined += [beacon for beacon in self._beacons if not self._search(beacon)]
        if undetermined:
            raise UserError(
                f"{undetermined[0]} uses DELEGATECALL with a target that cannot be determined, so a move could lock its coins: "
                f"deploy it again on shard {self._target} instead"
            )
        added = [address for address in self._needed if address not in self._group and not self._is_there(address)]
        if added and len(self._group) + len(added) > GROUP_MAX:
            raise self.refusal(added[-1], f"the move would exceed the limit of {GROUP_MAX} contracts")
        if len(self._group) <= GROUP_MAX:
            self._check_users(added)
        return added

    def refusal(self, dependency: str, cause: str) -> UserError:
        """Return the error to raise when a moving contract depends on another contract that cannot move with it."""
        return UserError(
            f"{self._needed[dependency]} needs the code of {dependency}, which cannot move with it ({cause}): "
            f"first deploy the same code at {dependency} on shard {self._target}"
        )

    def _search(self, contract: str) -> bool:
        """Record all contracts that `contract` can reach through DELEGATECALL. Return False if some target could not be determined."""
        found = [contract]
        origins_seen = set[int | Slot | Origin]()
        has_asked = False
        is_determined = True
        for address in found:
            origins = delegation_targets(self._code(self._source, address))
            origins_seen |= origins
            targets = [_address(origin) for origin in origins if isinstance(origin, int)]
            targets += [self._stored(contract, origin) for origin in origins if isinstance(origin, Slot)]
            if Origin.UNKNOWN in origins:
                # A standard explains the dispatcher's target, but not a second unknown one in the code behind it.
                listed = [] if has_asked else [target for target in self._standard_targets(contract) if target not in found]
                targets = targets + listed
                has_asked = True
                is_determined = is_determined and bool(listed)
            for target in sorted(set(targets).difference(found)):
                if self._code(self._source, target):
                    found.append(target)
                    self._needed.setdefault(target, contract)
            if len(self._needed) > DEPENDENCIES_MAX:
                return False
        # Upgradeable proxies and Safe also delegate to addresses that their owner passes in. Those are not dependencies.
        is_proxy = len(found) > 1 and (has_asked or any(isinstance(origin, Slot) for origin in origins_seen))
        return is_determined and (is_proxy or Origin.INPUT not in origins_seen)

    def _standard_targets(self, contract: str) -> list[str]:
        """Return the targets that a proxy declares through EIP-1967, EIP-1822, or the loupe of a diamond (EIP-2535)."""
        targets = [self._stored(contract, Slot(slot)) for slot in IMPLEMENTATION_SLOTS]
        beacon = self._stored(contract, Slot(BEACON_SLOT))
        if self._code(self._source, beacon):
            self._needed.setdefault(beacon, contract)
            self._beacons += [beacon] * (beacon not in self._beacons)
            targets += self._view(self._source, beacon, IMPLEMENTATION)[:1]
        # The result of `facets()` also has offsets and selectors, which are not addresses with code.
        targets += self._view(self._source, contract, _FACET_ADDRESSES)[2:] or self._view(self._source, contract, _FACETS)
        return [target for target in targets if self._code(self._source, target)]

    def _is_there(self, dependency: str) -> bool:
        """Return whether a required contract exists on the target shard. Raise `UserError` if that copy is not identical."""
        here, there = (self._code(shard, dependency) for shard in (self._source, self._target))
        if not there:
            return False
        shards = (self._source, self._target) if dependency in self._beacons else ()
        if here != there or len({tuple(self._view(shard, dependency, IMPLEMENTATION)) for shard in shards}) > 1:
            dependent = self._needed[dependency]
            raise UserError(
                f"{dependent} needs {dependency}, which is different on shard {self._target}: "
                f"make {dependent} use a contract that is identical on both shards before you move it"
            )
        return True

    def _check_users(self, added: Sequence[str]) -> None:
        """Raise `UserError` if the move would break a contract that stays behind. `added` lists dependencies that also move."""
        rpc = ShardClient(self._client, self._source)
        after = None
        while True:
            page = find_users(rpc, [*self._group, *added], after)
            if shared := [address for address in added if address in page.mentioned]:
                raise self.refusal(shared[0], f"other contracts on shard {self._source} use it too")
            if page.delegated:
                raise UserError(
                    f"other contracts on shard {self._source} delegate to {page.delegated[0]}, and would break if it moved: "
                    f"add a --move for each of them, or deploy a copy on shard {self._target} instead of moving it"
                )
            if (after := page.next) is None:
                return

    def _code(self, shard: int, address: str) -> bytes:
        """Return a contract's code on `shard`, or empty bytes if the contract is moving or has moved away."""
        if (shard, address) not in self._codes:
            code = bytes.fromhex(ShardClient(self._client, shard).call("eth_getCode", address, "latest")[2:])
            self._codes[shard, address] = code if decode_stub(code) is None else b""
        return self._codes[shard, address]

    def _stored(self, contract: str, slot: Slot) -> str:
        word = ShardClient(self._client, self._source).call("eth_getStorageAt", contract, hex(slot.number), "latest")
        return _address(int(word, 16) >> slot.shift)

    def _view(self, shard: int, contract: str, selector: bytes) -> list[str]:
        """Call a view function and return each 32-byte word of its result as an address. Return no addresses if the call reverts."""
        with suppress_unless_busy():
            output = ShardClient(self._client, shard).call("eth_call", {"to": contract, "data": "0x" + selector.hex()}, "latest")
            return [_address(int(output[start : start + 64], 16)) for start in range(2, len(output) - 63, 64)]
        return []


def _address(word: int) -> str:
    return f"0x{word & ADDRESS_MASK:040x}"
