"""Records when a node announces blocks. Polling often enough for the same precision would load the measured node."""

from __future__ import annotations

import json
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from functools import partial

import trio

from benchmarks.connection import subscription
from primitives.errors import UserError

TIMEOUT_SECONDS = 60.0


class BlockTimes:
    """The times at which the blocks of one shard reached a tag, from a subscription in a background thread."""

    def __init__(self, url: str, shard: int, *, is_finalized: bool) -> None:
        """Subscribe to `latest` or `finalized` blocks. Raise `UserError` if that fails. The caller must call `close`."""
        self._url = url
        self._subscribe = (
            partial(subscription, url, "finalized", {"shard": hex(shard)}, method="shard_subscribe")
            if is_finalized
            else partial(subscription, url, "newHeads")
        )
        self._announced: list[tuple[int, float]] = []
        self._changed = threading.Condition()
        self._subscribed = Future[Callable[[], None]]()
        self._has_ended = False
        threading.Thread(target=self._run, daemon=True).start()
        self._cancel = self._subscribed.result(TIMEOUT_SECONDS)

    def time_of(self, number: int) -> float:
        """Return when a block reached the tag, on the monotonic clock. Wait for that, and raise `UserError` if it does not happen."""

        def find() -> float | None:
            return next((at for announced, at in self._announced if announced >= number), None)

        with self._changed:
            self._changed.wait_for(lambda: self._has_ended or find() is not None, TIMEOUT_SECONDS)
        if (at := find()) is None:
            raise UserError(f"{self._url} did not announce block {number}: run the benchmark again on a quiet machine")
        return at

    def close(self) -> None:
        with suppress(trio.RunFinishedError):
            self._cancel()

    def _run(self) -> None:
        try:
            trio.run(self._listen)
        except Exception as error:  # after the subscription has started, `time_of` reports the missing blocks
            if not self._subscribed.done():
                self._subscribed.set_exception(UserError(f"cannot subscribe at {self._url} ({error!r}): run the benchmark again"))
        with self._changed:
            self._has_ended = True
            self._changed.notify_all()

    async def _listen(self) -> None:
        async with self._subscribe() as connection:
            with trio.CancelScope() as scope:
                self._subscribed.set_result(partial(trio.lowlevel.current_trio_token().run_sync_soon, scope.cancel))
                while True:
                    block = json.loads(await connection.get_message())["params"]["result"]
                    with self._changed:
                        self._announced.append((int(block["number"], 16), time.monotonic()))
                        self._changed.notify_all()
