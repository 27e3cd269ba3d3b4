"""The suites by name, with their expected case counts, so that a missing case is noticed."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache, partial
from tarfile import TarError

from tests.conformance import curves, encodings, headers, poseidon, precompiles, presigned, shuffling, state, transactions
from tests.conformance.cases import VECTORS, Case
from tests.conformance.rpc import exchanges

SUITES: dict[str, tuple[Callable[[], list[Case]], int]] = {
    "eest_state_prague": (partial(state.cases, "Prague"), 726),
    "eest_state_prague_fast": (partial(state.fast_cases, "Prague"), 726),
    "eest_state_osaka": (partial(state.cases, "Osaka"), 256),
    "eest_state_osaka_fast": (partial(state.fast_cases, "Osaka"), 256),
    "eest_state_amsterdam": (partial(state.cases, "Amsterdam"), 2250),
    "eest_state_amsterdam_fast": (partial(state.fast_cases, "Amsterdam"), 2250),
    "ethereum_tests_transactions": (transactions.cases, 126),
    "ethereum_tests_rlp": (encodings.rlp_cases, 54),
    "ethereum_tests_trie": (encodings.trie_cases, 37),
    "ethereum_tests_basic": (encodings.basic_cases, 18),
    "consensus_bls": (curves.consensus_cases, 9),
    "consensus_shuffling": (shuffling.cases, 7),
    "noble_bls": (curves.noble_cases, 569),
    "precompiles": (precompiles.cases, 79),
    "execution_apis": (exchanges.cases, 470),
    "headers": (headers.cases, 14),
    "presigned": (presigned.cases, 5),
    "poseidon": (poseidon.cases, 2),
}


class MissingSuite(Exception):
    """A suite's files are missing, empty or unreadable."""

    def __init__(self, suite: str, cause: object) -> None:
        super().__init__(f"{suite} has no vectors ({cause}): add the files that docs/contributing/testing.md#public-vectors lists")


@cache
def cases_of(suite: str) -> tuple[Case, ...]:
    """Return all cases of a suite. Raise `MissingSuite` if it has none."""
    try:
        cases = tuple(SUITES[suite][0]())
    except (OSError, TarError, ValueError) as error:
        raise MissingSuite(suite, error) from error
    if not cases:
        raise MissingSuite(suite, f"none found in {VECTORS}")
    return cases
