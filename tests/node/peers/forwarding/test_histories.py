"""Concurrent clients use a node that lacks their shard. What they see must fit what one hosting node could have said."""

import os
from collections import Counter
from random import Random

import pytest
import trio
import trio.testing

from primitives.hashing import keccak256
from tests.node.clocks import run_on_stopped_clock
from tests.node.peers.forwarding.model import payment
from tests.node.peers.forwarding.world import FAULTS, World

SECONDS = 12
SEEDS = range(int(os.environ.get("FORWARDING_SEEDS", "40")))


class Clients:
    """Wallets, an indexer and readers. Each checks its results against all that the node had returned before the call."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.outcomes = Counter()
        self.height = 0
        self.accepted: list[bytes] = []
        self.slowest_poll_seconds = 0.0
        self.is_running = True

    async def ask(self, method: str, *params) -> dict | None:
        """Return a response, or None if it says to retry."""
        response = await self.world.ask(method, *params)
        error = response.get("error", {})
        is_retry = error.get("code") in (-32005, -32002) or error.get("message", "").endswith("try again")
        self.outcomes["retry" if is_retry else "answer"] += 1
        if is_retry:
            await trio.sleep(0.1)
            return None
        return response

    async def result(self, method: str, *params):
        while (response := await self.ask(method, *params)) is None:
            pass
        assert "result" in response, f"{method}: {response}"
        return response["result"]

    async def wallet(self, sender: bytes) -> None:
        sent = 0
        while self.is_running:
            nonce = int(await self.result("eth_getTransactionCount", "0x" + sender.hex(), "pending"), 16)
            assert nonce == sent, "the pending nonce does not count the accepted transactions"
            raw = payment(sender, nonce, len(self.accepted))
            await self._send(raw)
            sent += 1
            self.accepted.append(keccak256(raw))
            found = await self.result("eth_getRawTransactionByHash", "0x" + keccak256(raw).hex())
            assert found is not None or self.world.archive_absences, "an accepted transaction is unknown"
            began = trio.current_time()
            await self.receipt(keccak256(raw))
            self.slowest_poll_seconds = max(self.slowest_poll_seconds, trio.current_time() - began)
            await trio.sleep(self.world.random.uniform(0, 0.4))

    async def _send(self, raw: bytes) -> None:
        attempts = 1
        while (response := await self.ask("eth_sendRawTransaction", "0x" + raw.hex())) is None:
            attempts += 1
        if attempts > 1 and response.get("error", {}).get("message") in ("already known", "nonce too low"):
            await self.ask_until_mined(keccak256(raw))
        else:
            assert response.get("result") == "0x" + keccak256(raw).hex(), f"a payment is refused: {response}"

    async def ask_until_mined(self, sent: bytes) -> None:
        while await self.receipt(sent) is None:  # noqa: ASYNC110
            await trio.sleep(0.5)

    async def receipt(self, wanted: bytes) -> dict | None:
        height = self.height
        absences = self.world.archive_absences
        receipt = await self.result("eth_getTransactionReceipt", "0x" + wanted.hex())
        if receipt is not None:
            self.height = max(self.height, int(receipt["blockNumber"], 16))
        elif (mined := self.world.chain.mined.get(wanted)) is not None and mined[0] <= height:
            was_unreachable = absences % 2 or absences != self.world.archive_absences
            assert was_unreachable and mined[0] < self.world.chain.height - 10, "a final transaction has no receipt"  # noqa: PT018
        return receipt

    async def indexer(self) -> None:
        while self.is_running:
            async with trio.open_nursery() as nursery:
                for wanted in self.world.random.sample(sorted(self.world.chain.mined), 24):
                    nursery.start_soon(self.receipt, wanted)
            await trio.sleep(self.world.random.uniform(0, 2))

    async def reader(self, pause_seconds: float) -> None:
        while self.is_running:
            before = self.height
            height = int(await self.result("eth_blockNumber"), 16)
            assert height >= before, "the chain has gone back"
            self.height = max(self.height, height)
            await trio.sleep(pause_seconds)


def run(seed: int, faults: tuple[str, ...], readers: int = 10, pause_seconds: float = 0.5, seconds: float = SECONDS) -> Clients:
    async def scenario() -> Clients:
        async with trio.open_nursery() as background:
            world = World(seed, background)
            clients = Clients(world)
            if faults:
                background.start_soon(world.disturb, faults)
            with trio.fail_after(seconds + 120):
                async with trio.open_nursery() as nursery:
                    for wallet in (1, 2, 3):
                        nursery.start_soon(clients.wallet, bytes([wallet]) * 20)
                    for _ in range(readers):
                        nursery.start_soon(clients.reader, pause_seconds)
                    nursery.start_soon(clients.indexer)
                    await trio.sleep(seconds)
                    clients.is_running = False
                while not world.chain.mined.keys() >= set(clients.accepted):  # noqa: ASYNC110
                    await trio.sleep(1)
            background.cancel_scope.cancel()
        assert not world.penalized
        return clients

    with pytest.MonkeyPatch.context() as patch:
        # trio shuffles its tasks, and has no public way to seed that.
        patch.setattr(trio._core._run, "_ALLOW_DETERMINISTIC_SCHEDULING", True)
        patch.setattr(trio._core._run, "_r", Random(seed))
        return run_on_stopped_clock(scenario, clock=trio.testing.MockClock(autojump_threshold=0))


@pytest.mark.long
@pytest.mark.parametrize("fault", FAULTS)
def test_history_fits_a_hosting_node_under_each_fault(fault):
    assert len(run(0, (fault,)).accepted) >= 6


@pytest.mark.long
@pytest.mark.parametrize("seed", [seed if seed < 2 else pytest.param(seed, marks=pytest.mark.release) for seed in SEEDS])
def test_history_fits_a_hosting_node_under_mixed_faults(seed):
    assert len(run(seed, FAULTS).accepted) >= 3


@pytest.mark.long
def test_load_beyond_the_rate_of_all_peers_is_served_without_errors():
    clients = run(0, (), readers=60, pause_seconds=0.05, seconds=4)
    assert clients.outcomes["retry"] == 0
    assert clients.outcomes["answer"] > 3 * (256 + 4 * 64), "three peers allow only this many requests"
    assert clients.slowest_poll_seconds < 0.5
