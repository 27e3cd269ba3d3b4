"""The two comparisons of forks. Each sequence runs on new processes with empty caches."""

from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.shardnet.dev.differential.comparison import Comparison
from tests.shardnet.dev.differential.forks.intended import INTENDED_ON_FORKS
from tests.shardnet.dev.differential.forks.provider import FailingProvider, failing_provider
from tests.shardnet.dev.differential.forks.session import ForkSession
from tests.shardnet.dev.differential.forks.source import FORKABLE, Source, build_source
from tests.shardnet.dev.differential.forks.steps import draw_fork_steps
from tests.shardnet.dev.differential.intended import INTENDED, Difference, Intended
from tests.shardnet.dev.differential.nodes import ANVIL, DEV_AS_ANVIL, Node, anvil_command
from tests.shardnet.dev.differential.session import START, Outcome
from tests.shardnet.dev.differential.steps import PERIOD_SECONDS, Step


class ForkComparison(Comparison):
    """Compares `shardnet-anvil` with anvil, both as forks of the block `forked`."""

    def __init__(self, peer: Node, dev: Node, source: Source) -> None:
        super().__init__({ANVIL: peer}, {ANVIL: dev})
        self.source = source
        self.forked = FORKABLE.start

    def draw(self, seed: int) -> list[Step]:
        """Return the sequence of a seed, and choose the block that it forks."""
        self.forked, steps = draw_fork_steps(seed, self.source)
        return steps

    def _fork(self, node: Node, url: str, *options: str) -> None:
        node.restart("--fork-url", url, "--fork-block-number", str(self.forked), "--no-storage-caching", *options)

    def _run(self, node: Node, dialect: str, steps: list[Step], *, is_peer: bool) -> list[Outcome]:
        self._fork(node, self.source.node.url)
        return ForkSession(node, self.source, self.forked, is_anvil=is_peer).run(steps)

    def _intended(self) -> list[Intended]:
        return [*INTENDED_ON_FORKS, *INTENDED]


class FaultComparison(ForkComparison):
    """Compares `shardnet-anvil` behind a failing provider with itself behind a sound one. No difference is intended."""

    def __init__(self, peer: Node, dev: Node, source: Source, provider: FailingProvider) -> None:
        super().__init__(peer, dev, source)
        self.provider = provider
        self._seed = 0

    def draw(self, seed: int) -> list[Step]:
        self._seed = seed
        return super().draw(seed)

    def _run(self, node: Node, dialect: str, steps: list[Step], *, is_peer: bool) -> list[Outcome]:
        self.provider.random.seed(self._seed)
        self._fork(node, self.source.node.url if is_peer else self.provider.url, "--fork-retry-backoff", "0")
        return ForkSession(node, self.source, self.forked, is_anvil=False).run(steps)

    def _intended(self) -> list[Intended]:
        return []

    def _is_race_of_peer(self, difference: Difference) -> bool:
        return False


@contextmanager
def comparing_forks(*, has_faults: bool) -> Iterator[ForkComparison]:
    """Start the source and both sides of a comparison."""
    with TemporaryDirectory() as name, ExitStack() as stack:
        anvil = anvil_command(Path(name))
        commands = ([*anvil, "--timestamp", str(START - PERIOD_SECONDS // 4)], DEV_AS_ANVIL if has_faults else anvil, DEV_AS_ANVIL)
        chain, peer, dev = (stack.enter_context(closing(Node(command, Path(name)))) for command in commands)
        source = build_source(chain)
        if has_faults:
            yield FaultComparison(peer, dev, source, stack.enter_context(failing_provider(source.node.url)))
        else:
            yield ForkComparison(peer, dev, source)
