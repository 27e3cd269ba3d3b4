"""One side of a differential test: a development chain that reports what an application can see of each call."""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field

from eth_abi import encode
from eth_abi.grammar import parse

from primitives.hashing import keccak256
from shardnet.client.adapters.directory import adapter_interface
from shardnet.client.rpc import CallRefused
from shardnet.testing import Network
from shardnet.testing.shards import client_of

CALL_GAS = 12_000_000
"""The gas of every call, which saves an estimate."""
_SYSTEM_PREFIX = "0x" + "00" * 18


@dataclass(frozen=True)
class Observation:
    """The visible effects of a call. Two worlds agree if their observations are equal."""

    is_success: bool
    output: bytes = b""
    """The return data or the revert data."""
    events: list[tuple[str, ...]] = field(default_factory=list)
    """The address, topics and data of each log, in hex."""
    coins: dict[str, int] = field(default_factory=dict)
    """The result of `World.coins`."""
    details: object = None
    """Further values that the test compares."""
    receipt: dict = field(default_factory=dict, compare=False)


def calldata(signature: str, *args: object) -> bytes:
    """Encode a call of a function such as `transfer(address,uint256)`. This also encodes errors."""
    parameters = signature[signature.index("(") :]
    types = [each.to_type_str() for each in parse(parameters).components] if args else []
    return keccak256(signature.encode())[:4] + encode(types, args)


class World:
    """A network of its own. Both worlds must have their contracts at the same addresses, because nothing is translated."""

    def __init__(self, network: Network, watched: Sequence[str]) -> None:
        """Start to watch the balances of the addresses in `watched`, on all shards."""
        self.network = network
        self._watched = [each.lower() for each in watched]
        self._job_topics = {"0x" + topic.hex() for topic in adapter_interface().topics.values()}
        self._expected_wei: Counter[tuple[int, str]] = Counter()
        """Each first balance, less the transaction fees since then."""
        for shard in range(len(network.shards)):
            self._expected_wei.update({(shard, account): wei for account, wei in self.coins(shard).items()})

    def call(self, shard: int, to: str, data: bytes, *, sender: str | None = None, value: int = 0) -> Observation:
        """Run a call without a transaction."""
        try:
            output = self.network.shards[shard].rpc("eth_call", self._request(to, data, sender, value), "latest")
        except CallRefused as error:
            if not error.message.startswith("execution reverted"):
                raise
            return Observation(False, bytes.fromhex((error.data or "0x")[2:]))
        return Observation(True, bytes.fromhex(output[2:]))

    def send(self, shard: int, to: str, data: bytes, *, sender: str | None = None, value: int = 0) -> Observation:
        """Run a call, and mine it unless it reverts."""
        trial = self.call(shard, to, data, sender=sender, value=value)
        if not trial.is_success:
            return trial
        receipt = self.network.shards[shard].rpc("eth_sendTransactionSync", self._request(to, data, sender, value))
        assert receipt["status"] == "0x1", "the call succeeded, but its transaction failed"
        self._expected_wei[shard, receipt["from"].lower()] -= int(receipt["gasUsed"], 16) * int(receipt["effectiveGasPrice"], 16)
        events = [(log["address"].lower(), *log["topics"], log["data"]) for log in receipt["logs"] if self.is_visible(log)]
        return Observation(True, trial.output, events, self.coins(shard), receipt=receipt)

    def is_visible(self, log: dict) -> bool:
        """Return whether a log is compared. Those of system contracts and of jobs are not."""
        return not log["address"].startswith(_SYSTEM_PREFIX) and self._job_topics.isdisjoint(log["topics"][:1])

    def coins(self, shard: int) -> dict[str, int]:
        """Return the wei that watched accounts have gained or lost since the start, apart from the transaction fees of `send`."""
        balances = client_of(self.network.shards[shard]).batch([("eth_getBalance", (each, "latest")) for each in self._watched])
        gains = {account: int(wei, 16) - self._expected_wei[shard, account] for account, wei in zip(self._watched, balances, strict=True)}
        return {account: wei for account, wei in gains.items() if wei}

    @contextmanager
    def undone(self) -> Iterator[None]:
        """Restore the chains when the block exits."""
        snapshot = self.network.snapshot()
        expected_wei = self._expected_wei.copy()
        try:
            yield
        finally:
            self.network.revert(snapshot)
            self._expected_wei = expected_wei

    def _request(self, to: str, data: bytes, sender: str | None, value: int) -> dict[str, str]:
        return {"from": sender or self.network.accounts[0], "to": to, "data": "0x" + data.hex(), "value": hex(value), "gas": hex(CALL_GAS)}
