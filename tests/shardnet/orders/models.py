"""Drawn applications without a network, and all their orders by brute force."""

from collections.abc import Iterator
from random import Random
from typing import NamedTuple
from zlib import crc32

from shardnet.dev.exploring.chains.forced import OUT_OF_GAS, SKIP, failure_of, plain
from shardnet.dev.exploring.searches.sampling import DelaySearch


class Pending(NamedTuple):
    queue: str
    """A user, a channel, or the origin of a job."""
    origin: str
    shard: int | None


class DrawnWorld:
    """Each move sends messages or jobs, or cancels a job, depending on all that its shard has seen before."""

    def __init__(self, seed: int, step_counts: dict[str, int]) -> None:
        draw = Random(seed)
        self.seed = seed
        self.step_counts = step_counts
        self.shards = draw.choice((2, 3))
        self.job_percent = draw.choice((0, 50, 100))
        self.steps = tuple(
            Pending(user, f"{user}>{number + 1}", None if draw.random() < 0.1 else draw.randrange(self.shards))
            for user, count in step_counts.items()
            for number in range(count)
        )
        self.pending = self.steps
        self.seen: tuple[tuple[str, ...], ...] = ((),) * self.shards
        self.history: tuple[str, ...] = ()

    def ready(self) -> dict[str, int | None]:
        return {each.queue: each.shard for each in reversed(self.pending)}

    def origin_of(self, move: str) -> str:
        return next(each.origin for each in self.pending if each.queue == move)

    def waiting_users(self) -> set[str]:
        return {each.origin.partition(">")[0] for each in self.pending if each not in self.steps}

    def has_blocked_jobs(self) -> bool:
        return False

    def run(self, move: str) -> frozenset[str]:
        item = next(each for each in self.pending if each.queue == move)
        pending = [each for each in self.pending if each != item]
        event = item.origin
        self.history += (item.origin,)
        source = item.shard or 0

        def draw(purpose: object, count: int) -> int:
            return crc32(f"{purpose} {self.seed} {self.seen[source]} {event}".encode()) % 1009 % count

        jobs = sorted(each for each in pending if each.queue == each.origin and each.shard == source)
        if item in self.steps and jobs and draw("cancels", 4) == 0:
            pending.remove(jobs[0])
            self.history += (jobs[0].origin,)
            event += f" cancels {jobs[0].origin}"
        reached = set()
        counts = ((0, 1, 1, 1, 2), (0, 0, 0, 1, 2), (0,) * 5)[item.origin.count(".")]
        for number in range(1, counts[draw("count", 5)] + 1):
            origin = f"{item.origin}.{number}"
            to = (source + 1 + draw(number, self.shards - 1)) % self.shards
            is_job = draw(("job", number), 100) < self.job_percent
            pending.append(Pending(origin if is_job else f"{source}>{to}", origin, to))
            reached |= {to} if is_job else set()
        self.pending = tuple(pending)
        self.seen = tuple((*seen, event) if item.shard in (None, at) else seen for at, seen in enumerate(self.seen))
        return frozenset(step.queue for step in self.steps if step.shard in reached)

    def save(self):
        return self.pending, self.seen, self.history

    def restore(self, saved) -> None:
        self.pending, self.seen, self.history = saved

    def every_order(self, *, delays_max: int | None = None) -> Iterator[object]:
        """Yield the outcome of every interleaving. `delays_max` keeps those within that bound, with the steps as listed."""
        visited = set()

        def visit() -> Iterator[object]:
            delayed = frozenset() if delays_max is None else self.delayed()
            key = (self.seen, frozenset(self.pending), delayed)
            if key in visited or len(delayed) > (delays_max or 0) or any("." not in origin for origin in delayed):
                return
            visited.add(key)
            if not self.pending:
                yield self.seen
            for move in self.ready():
                saved = self.save()
                self.run(move)
                yield from visit()
                self.restore(saved)

        return visit()

    def delayed(self) -> frozenset[str]:
        """Return the moves that ran or were cancelled after one that follows them in the serial order, as the manual defines it."""
        places = [(origin.partition(".")[0], origin.count("."), origin) for origin in self.history]
        return frozenset(place[2] for at, place in enumerate(places) if place < max(places[: at + 1]))

    def search(self, search: DelaySearch) -> Iterator[bool]:
        """Yield at the end of each run whether its order is new."""
        start = self.save()
        while not (search.is_done or search.is_spent):
            yield search.run_next(self)
            self.restore(start)


class FailingWorld(DrawnWorld):
    """Messages and jobs can also fail. A failed message may send one back, and a failed job may wait for a retry."""

    def __init__(self, seed: int, step_counts: dict[str, int], failures_max: int = 1) -> None:
        self.failures_max = failures_max
        super().__init__(seed, step_counts)

    @property
    def failures(self) -> int:
        return sum("!" in event for seen in self.seen for event in seen)

    def ready(self) -> dict[str, int | None]:
        moves = super().ready()
        for move, shard in list(moves.items()) if self.failures < self.failures_max else ():
            # As with a contract that a step deploys, the possible failures depend on the destination's state.
            count = 0 if move in self.step_counts else crc32(f"{self.seed} {self.seen[shard]} {self.origin_of(move)}".encode()) % 3
            moves |= {f"{move}>{failure}": shard for failure in (SKIP, OUT_OF_GAS)[:count]}
        return moves

    def run(self, move: str) -> frozenset[str]:
        if not failure_of(move):
            return super().run(move)
        item = next(each for each in self.pending if each.queue == plain(move))
        self.history += (item.origin,)
        self.seen = tuple((*seen, f"{item.origin}!{failure_of(move)}") if at == item.shard else seen for at, seen in enumerate(self.seen))
        has_sequel = crc32(f"sequel {self.seed} {self.seen[item.shard]}".encode()) % 3 > 0
        if item.queue != item.origin or not has_sequel:
            self.pending = tuple(each for each in self.pending if each != item)
        if item.queue != item.origin and has_sequel and item.origin.count(".") == 1:
            to = (item.shard + 1) % self.shards
            self.pending += (Pending(f"{item.shard}>{to}", f"{item.origin}.1", to),)
        return frozenset()
