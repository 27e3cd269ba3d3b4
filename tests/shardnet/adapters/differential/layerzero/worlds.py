"""The two sides. On the published one, this module plays the off-chain verifiers and executor. On the other, it runs held jobs."""

from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import replace

from eth_abi import decode

from primitives.hashing import keccak256
from shardnet.testing import Network
from tests.shardnet.adapters.differential.layerzero import deployment as at
from tests.shardnet.adapters.differential.layerzero.deployment import EIDS, encoded, logged
from tests.shardnet.adapters.differential.layerzero.packets import STAND_INS, SentPacket
from tests.shardnet.adapters.differential.world import Observation, World, calldata

ULN_CONFIG = "(uint64,uint8,uint8,uint8,address[],address[])"
NEW_ACCOUNT = "0x" + "77" * 20
RETRY_GAS = 2_000_000
"""The gas of a call for which the options name none."""
OVER = Observation(False, b"the nonce is over")
BLOCKED = Observation(False, b"an earlier nonce comes first")
_CONTRACTS = {at.ENDPOINT: "EndpointV2", at.RECEIVE_LIBRARY: "ReceiveUln302", at.EXECUTOR: "Executor"}
_CONTRACTS |= dict.fromkeys((at.SEND_LIBRARY, at.BLOCKED_LIBRARY), "SendUln302")
_CONTRACTS |= dict.fromkeys((at.APP, at.SECOND_APP, at.WORKER), "LayerZeroProbe")
_JOB_FAILED = "0x" + keccak256(b"JobFailed(bytes32,bytes)").hex()


class LayerZeroWorld(World, ABC):
    def __init__(self, network: Network) -> None:
        super().__init__(network, [at.ALICE, at.BOB, at.APP, at.SECOND_APP, at.WORKER, at.EXECUTOR, at.BLOCKED_LIBRARY, NEW_ACCOUNT])
        self.latest: SentPacket | None = None

    def read(self, shard: int, function: str, *args: object, to: str = at.ENDPOINT) -> Observation:
        return self.call(shard, to, encoded(_CONTRACTS[to], function, *args))

    def number(self, shard: int, function: str, *args: object, to: str = at.ENDPOINT) -> int:
        """Return the first word of a result, or 0 if the call reverts."""
        seen = self.read(shard, function, *args, to=to)
        return int.from_bytes(seen.output[:32]) if seen.is_success else 0

    def write(self, shard: int, sender: str, function: str, *args: object, to: str = at.ENDPOINT, value: int = 0) -> Observation:
        return self.send(shard, to, encoded(_CONTRACTS[to], function, *args), sender=sender, value=value)

    def send_message(self, sender: str, params: tuple, refund_to: str, value: int) -> Observation:
        """Send a message, let it arrive, and pay its drops. The details are the effects on shard 1."""
        sent = self.write(0, sender, "send", params, refund_to, value=value)
        if not sent.is_success:
            return sent
        config = self.read(0, "getUlnConfig", sender, EIDS[1], to=at.SEND_LIBRARY).output
        packet = SentPacket(sent.events, confirmations=int.from_bytes(config[32:64]))
        self.latest = packet
        arrival = self.arrive(packet)
        return replace(sent, details=(arrival, self.state_of(packet), packet.terms.drops and self.pay_drops(packet)))

    def state_of(self, packet: SentPacket) -> tuple[int, ...]:
        nonces = [self.number(1, name, *packet.path) for name in ("inboundNonce", "lazyInboundNonce")]
        return (*nonces, self.number(1, "inboundPayloadHash", *packet.path, packet.nonce))

    def commit(self, packet: SentPacket) -> Observation:
        return self.write(1, at.OPERATOR, "commitVerification", packet.header, packet.hash, to=at.RECEIVE_LIBRARY)

    @abstractmethod
    def arrive(self, packet: SentPacket) -> list[tuple[str, ...]]:
        """Return the events of a message's arrival."""

    @abstractmethod
    def pay_drops(self, packet: SentPacket) -> Observation: ...

    @abstractmethod
    def execute(self, packet: SentPacket) -> Observation:
        """Run a message as its executor. A failure is a rejection with the receiver's revert data."""

    @abstractmethod
    def execute_compose(self, compose: tuple, gas: int, value: int) -> Observation:
        """Run the call of a `ComposeSent` event as its executor."""


class PublishedWorld(LayerZeroWorld):
    def commit(self, packet: SentPacket) -> Observation:
        return self._atomically(lambda: self._attest_and_commit(packet))

    def arrive(self, packet: SentPacket) -> list[tuple[str, ...]]:
        return list(self.commit(packet).events)

    def pay_drops(self, packet: SentPacket) -> Observation:
        drops = packet.terms.drops
        return self._as_executor("nativeDrop", packet.origin, EIDS[1], packet.receiver, drops, 100_000, value=sum(wei for _, wei in drops))

    def execute(self, packet: SentPacket) -> Observation:
        if not self.number(1, "verifiable", packet.origin, packet.receiver):
            return OVER
        inbound, _, stored = self.state_of(packet)
        expected = self.number(1, "nextNonce", *packet.origin[:2], to=packet.receiver) if packet.terms.is_ordered else 0
        if inbound + 1 < packet.nonce or 0 < expected < packet.nonce:
            return BLOCKED
        return self._atomically(lambda: self._commit_and_execute(packet, is_committed=stored != 0))

    def execute_compose(self, compose: tuple, gas: int, value: int) -> Observation:
        if self.number(1, "composeQueue", *compose[:4]) == 1:
            return OVER
        return self._atomically(lambda: self._as_executor("compose302", *compose, b"", gas, value=value))

    def _attest_and_commit(self, packet: SentPacket) -> Observation:
        (config,) = decode([ULN_CONFIG], self.read(1, "getUlnConfig", packet.receiver, EIDS[0], to=at.RECEIVE_LIBRARY).output)
        for verifier in [each for each in config[4] + config[5] if each in STAND_INS][: packet.stand_ins]:
            self.write(1, verifier, "verify", packet.header, packet.hash, packet.confirmations, to=at.RECEIVE_LIBRARY)
        return super().commit(packet)

    def _commit_and_execute(self, packet: SentPacket, *, is_committed: bool) -> Observation:
        committed = Observation(True) if is_committed else self._attest_and_commit(packet)
        if not committed.is_success:
            return committed
        job = (packet.receiver, packet.origin, packet.guid, packet.message, b"", packet.terms.gas or RETRY_GAS)
        done = self._as_executor("execute302", job, value=packet.terms.value)
        return replace(done, events=[*committed.events, *done.events]) if done.is_success else done

    def _as_executor(self, function: str, *args: object, value: int) -> Observation:
        done = self.write(1, at.OPERATOR, function, *args, to=at.EXECUTOR, value=value)
        assert done.is_success, done
        alerts = logged(done.events, "EndpointV2", "LzReceiveAlert") + logged(done.events, "EndpointV2", "LzComposeAlert")
        return Observation(False, alerts[0][-1], receipt=done.receipt) if alerts else done

    def _atomically(self, run: Callable[[], Observation]) -> Observation:
        """Undo the workers' transactions if the last one fails, as a failed job leaves nothing behind."""
        snapshot = self.network.snapshot()
        seen = run()
        if not seen.is_success:
            self.network.revert(snapshot)
        return seen


class AdapterWorld(LayerZeroWorld):
    def send_message(self, sender: str, params: tuple, refund_to: str, value: int) -> Observation:
        self._next_block = hex(int(self.network.shards[1].rpc("eth_blockNumber"), 16) + 1)
        return super().send_message(sender, params, refund_to, value)

    def arrive(self, packet: SentPacket) -> list[tuple[str, ...]]:
        logs = self.network.shards[1].rpc("eth_getLogs", {"fromBlock": self._next_block})
        return [(log["address"].lower(), *log["topics"], log["data"]) for log in logs if self.is_visible(log)]

    def pay_drops(self, packet: SentPacket) -> Observation:
        return self._run_job(keccak256(packet.guid), None)

    def execute(self, packet: SentPacket) -> Observation:
        return self._run_job(packet.guid, packet.terms.gas or RETRY_GAS)

    def execute_compose(self, compose: tuple, gas: int, value: int) -> Observation:
        sender, to, guid, index, _ = compose
        return self._run_job(keccak256(bytes.fromhex(sender[2:] + to[2:]) + guid + index.to_bytes(2)), gas)

    def _run_job(self, id: bytes, expected_gas: int | None) -> Observation:
        gas = int.from_bytes(self.call(1, at.ENDPOINT, calldata("getJob(bytes32)", id)).output[6 * 32 : 7 * 32]) or RETRY_GAS
        done = self.send(1, at.ENDPOINT, calldata("execute(bytes32,uint64)", id, gas), sender=at.OPERATOR)
        if not done.is_success:
            return {calldata("JobNotPending(bytes32)", id): OVER, calldata("JobBlocked(bytes32)", id): BLOCKED}.get(done.output, done)
        assert expected_gas in (None, gas), "the job has other gas than its options"
        last = done.receipt["logs"][-1]
        if last["topics"][0] == _JOB_FAILED:
            return Observation(False, decode(["bytes"], bytes.fromhex(last["data"][2:]))[0], receipt=done.receipt)
        return replace(done, output=b"") if done.events else OVER
