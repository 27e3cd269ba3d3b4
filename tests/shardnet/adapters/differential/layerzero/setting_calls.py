"""Draws the calls that change and read delegates, libraries and their settings. BOB and APP keep the defaults, so messages keep flowing."""

from dataclasses import replace
from random import Random

from tests.shardnet.adapters.differential.layerzero import deployment as at
from tests.shardnet.adapters.differential.layerzero.deployment import EIDS, encoded
from tests.shardnet.adapters.differential.layerzero.values import PAYEES, draw_setting, mostly
from tests.shardnet.adapters.differential.layerzero.worlds import LayerZeroWorld
from tests.shardnet.adapters.differential.runner import DrawnCall
from tests.shardnet.adapters.differential.world import Observation
from tests.shardnet.adapters.support import NOBODY

_OAPPS = (at.ALICE, at.SECOND_APP)
"""The application whose settings change, on each shard."""
_LIBRARIES = (at.SEND_LIBRARY, at.RECEIVE_LIBRARY, at.BLOCKED_LIBRARY)
_FAR_BLOCKS = 10**6
_CONSTANTS = ("eid", "lzToken", "nativeToken", "blockedLibrary", "getRegisteredLibraries", "EMPTY_PAYLOAD_HASH", "NIL_PAYLOAD_HASH")


class SettingCalls:
    """Each public method draws one kind of call."""

    def __init__(self, *worlds: LayerZeroWorld) -> None:
        self._worlds = worlds

    def set_delegate(self, random: Random) -> DrawnCall:
        args = (0, at.ALICE, "setDelegate", random.choice([at.DELEGATE, at.BOB, NOBODY]))
        value = mostly(random, 0, 1, share=0.6)
        return DrawnCall("setDelegate", args, lambda world: world.write(*args, value=value))

    def set_send_library(self, random: Random) -> DrawnCall:
        return _change(random, 0, "setSendLibrary", _eid(random, 0), mostly(random, _library(random, 0), NOBODY, share=0.7))

    def set_receive_library(self, random: Random) -> DrawnCall:
        library = mostly(random, _library(random, 1), NOBODY, at.BLOCKED_LIBRARY, share=0.65)
        grace = random.choice([0, 0, 1, _FAR_BLOCKS])
        if grace:
            self._align_heights()
        return _change(random, 1, "setReceiveLibrary", _eid(random, 1), library, grace)

    def set_timeout(self, random: Random) -> DrawnCall:
        return _change(random, 1, "setReceiveLibraryTimeout", _eid(random, 1), _library(random, 1), random.choice([0, 1, _FAR_BLOCKS]))

    def set_config(self, random: Random) -> DrawnCall:
        shard = random.randrange(2)
        types = [mostly(random, 2 if shard else random.randint(1, 2), 0, 1, 3, share=0.93) for _ in range(mostly(random, 1, 0, 2))]
        return _change(
            random, shard, "setConfig", _library(random, shard), [(_eid(random, shard), each, draw_setting(random, each)) for each in types]
        )

    def withdraw(self, random: Random) -> DrawnCall:
        earned = self._worlds[0].number(0, "fees", at.WORKER, to=at.SEND_LIBRARY)
        args = (mostly(random, at.BOB, *PAYEES, share=0.4), mostly(random, earned // 2, earned, earned + 1, share=0.5))
        data = encoded("SendUln302", "withdrawFee", *args)
        return DrawnCall("withdrawFee", args, lambda world: world.write(0, at.BOB, "forward", at.SEND_LIBRARY, data, to=at.WORKER))

    def read_endpoint(self, random: Random) -> DrawnCall:
        shard, oapp, eid = _subject(random)
        library = _library(random, shard)
        reads = [(name, oapp, eid) for name in ("getSendLibrary", "getReceiveLibrary", "isDefaultSendLibrary", "receiveLibraryTimeout")]
        reads += [(name, eid) for name in ("isSupportedEid", "defaultSendLibrary", "defaultReceiveLibrary", "defaultReceiveLibraryTimeout")]
        reads += [("getConfig", oapp, library, eid, config_type) for config_type in (1, 2, 3)]
        reads += [("isValidReceiveLibrary", oapp, eid, library), ("isRegisteredLibrary", library), ("delegates", oapp)]
        args = mostly(random, random.choice(reads), *[(name,) for name in _CONSTANTS])
        return DrawnCall("read the endpoint", (shard, args), lambda world: world.read(shard, *args))

    def read_satellite(self, random: Random) -> DrawnCall:
        shard, oapp, eid = _subject(random)
        library = mostly(random, _LIBRARIES[shard], *_LIBRARIES, share=0.4)
        reads = [(library, "version"), (library, "messageLibType"), (library, "isSupportedEid", eid), (at.EXECUTOR, "dstConfig", eid)]
        reads += [(library, "getUlnConfig", oapp, eid), (library, "getAppUlnConfig", oapp, eid), (library, "getConfig", eid, oapp, 1)]
        reads += [(at.SEND_LIBRARY, name, oapp, eid) for name in ("executorConfigs", "getExecutorConfig")]
        to, *args = random.choice(reads)
        return DrawnCall("read a satellite", (shard, to, args), lambda world: world.read(shard, *args, to=to))

    def _align_heights(self) -> None:
        """Mine until shard 1 has the same height on both sides, because a grace period ends at a block number."""
        heights = {world: int(world.network.shards[1].rpc("eth_blockNumber"), 16) for world in self._worlds}
        for world, height in heights.items():
            if lag := max(heights.values()) - height:
                world.network.shards[1].rpc("anvil_mine", hex(lag))


def _change(random: Random, shard: int, function: str, *args: object) -> DrawnCall:
    """Return a call that also compares the resulting settings."""
    sender = mostly(random, at.DELEGATE if shard else at.ALICE, at.DELEGATE, at.BOB)
    oapp = _OAPPS[shard]

    def run(world: LayerZeroWorld) -> Observation:
        seen = world.write(shard, sender, function, oapp, *args)
        if not seen.is_success:
            return seen
        reads = [("isValidReceiveLibrary", oapp, EIDS[0], each) for each in _LIBRARIES[1:]]
        if function == "setConfig":
            reads = [("getConfig", oapp, _LIBRARIES[shard], EIDS[1 - shard], config_type) for config_type in (1, 2)]
        details = [world.read(shard, *each) for each in reads]
        if function == "setReceiveLibrary":  # This ends a grace period of one block on both sides.
            world.network.shards[1].rpc("evm_mine")
            details += [world.read(shard, *each) for each in reads]
        return replace(seen, details=details)

    return DrawnCall(function, (sender, args), run)


def _subject(random: Random) -> tuple[int, str, int]:
    shard = random.randrange(2)
    return shard, mostly(random, _OAPPS[shard], at.BOB, NOBODY, share=0.6), mostly(random, EIDS[1 - shard], EIDS[shard], 7, share=0.65)


def _eid(random: Random, shard: int) -> int:
    return mostly(random, EIDS[1 - shard], EIDS[shard], 0, 7, share=0.9)


def _library(random: Random, shard: int) -> str:
    return mostly(random, _LIBRARIES[shard], *_LIBRARIES, at.WORKER, NOBODY, share=0.7)
