"""Developer controls that record commands instead of performing them."""

from node.admission.impersonated import Impersonated
from node.backend.controls_interface import Mining
from primitives.receipts import CrossShardReceipt


class FakeControls:
    """Records every command as (name, arguments...)."""

    def __init__(self) -> None:
        self.orders: list[tuple] = []
        self.impersonated, self.reset_id = Impersonated(), b""
        self.mining, self.interval_ms = Mining.PACED, None

    async def operate(self, shard, operation) -> None:
        self.orders.append(("operate", shard, operation))

    async def send(self, shard, wanted, *, impersonates=False) -> bytes:
        self.orders.append(("send", shard, wanted))
        return b"\x5e" * 32

    async def snapshot(self) -> int:
        self.orders.append(("snapshot",))
        return 17

    async def revert(self, id) -> bool:
        self.orders.append(("revert", id))
        return id == 17

    def check_mining(self, chain, count, interval_s, first_timestamp) -> None:
        pass

    async def mine(self, chain, count, interval_s, *, spaces_first=False) -> int:
        self.orders.append(("mine", chain, count, interval_s, *["spaces_first"] * spaces_first))
        return 10 + count

    async def set_mining(self, mining) -> None:
        self.mining = mining
        self.orders.append(("set_mining", mining))

    async def set_interval(self, interval_ms, *, automine=False) -> None:
        self.interval_ms = interval_ms or None
        self.orders.append(("set_interval", interval_ms, *["automine"] * automine))

    async def drop_transaction(self, shard, transaction_hash) -> bool:
        self.orders.append(("drop_transaction", shard, transaction_hash))
        return transaction_hash == b"\x01" * 32

    async def load(self, shard, operations) -> None:
        self.orders.append(("load", shard, *operations))

    async def settle(self) -> None:
        self.orders.append(("settle",))

    async def hold_messages(self, is_on) -> None:
        self.orders.append(("hold_messages", is_on))

    async def held_messages(self) -> list[CrossShardReceipt]:
        return []

    async def mine_round(self) -> list[int]:
        return [1, 1]

    async def deliver_message(self, source, destination) -> CrossShardReceipt:
        self.orders.append(("deliver_message", source, destination))
        return CrossShardReceipt(0, 1, 0, 0, bytes(20), bytes(20), 1, 0, 0, bytes(20), b"")

    async def fail_message(self, source, destination, failure) -> CrossShardReceipt:
        self.orders.append(("fail_message", source, destination, failure))
        return CrossShardReceipt(0, 1, 0, 1, bytes(20), bytes(20), 1, 21_000, 0, bytes(20), b"")

    async def reset(self) -> None:
        self.orders.append(("reset",))

    async def jump_epoch(self) -> int:
        self.orders.append(("jump_epoch",))
        return 2

    async def increase_time(self, seconds) -> int:
        self.orders.append(("increase_time", seconds))
        return seconds

    async def set_next_timestamp(self, shard, timestamp) -> None:
        self.orders.append(("set_next_timestamp", shard, timestamp))

    async def set_time(self, shard, timestamp) -> int:
        self.orders.append(("set_time", shard, timestamp))
        return 5

    async def set_timestamp_interval(self, seconds) -> bool:
        self.orders.append(("set_timestamp_interval", seconds))
        return True

    async def roll_back(self, shard, depth, fill=None) -> None:
        self.orders.append(("roll_back", shard, depth))

    async def add_balance(self, shard, address, wei) -> None:
        self.orders.append(("add_balance", shard, address, wei))

    async def drop_transactions(self, shard, sender) -> None:
        self.orders.append(("drop_transactions", shard, sender))

    def set_logging(self, enabled) -> None:
        self.orders.append(("set_logging", enabled))
