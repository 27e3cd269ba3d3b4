"""The intended differences between a fork on `dev` and one on anvil, beyond those of all chains."""

from tests.shardnet.dev.differential.intended import Intended

INTENDED_ON_FORKS: list[Intended] = []
