"""A running network responds as the recorded release did."""

import json
from typing import Any

import pytest

from consensus.beacon.receipt_proof import verify_receipt_proof
from primitives.genesis import parse_genesis
from tests.released import dev, network
from tests.released.kept import RELEASES, SINCE_0_3, SINCE_0_5, compare, differs, released, require_kept
from tests.released.shapes import strange
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(4 * HANG_TIMEOUT_SECONDS)]


@pytest.fixture(scope="module")
def today(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Any]:
    return network.describe(tmp_path_factory.mktemp("released"))


@pytest.mark.parametrize("kind", ["answers", "errors", "held", "methods", "notifications", "outputs", "routes"])
@pytest.mark.parametrize("release", RELEASES)
def test_network_responses_stay_compatible_with_each_release(today: dict[str, Any], release: str, kind: str) -> None:
    judge = differs if kind in ("errors", "methods") else strange
    require_kept(release, kind, compare(released(release, kind), today[kind], kind, judge))


@pytest.fixture(scope="module")
def dev_today() -> dict[str, Any]:
    return dev.describe()


@pytest.mark.parametrize("release", SINCE_0_3)
def test_dev_responses_stay_compatible_with_each_release(dev_today: dict[str, Any], release: str) -> None:
    require_kept(release, "dev", compare(released(release, "dev"), dev_today["dev"], "dev", strange))


@pytest.mark.parametrize("release", SINCE_0_5)
def test_dev_errors_keep_their_code_and_data_in_each_dialect(dev_today: dict[str, Any], release: str) -> None:
    require_kept(release, "dialects", compare(released(release, "dialects"), dev_today["dialects"], "dialects"))


@pytest.mark.parametrize("release", SINCE_0_5)
def test_dev_deploys_tokens_and_adapters_at_their_released_addresses(dev_today: dict[str, Any], release: str) -> None:
    require_kept(release, "addresses", compare(released(release, "addresses"), dev_today["addresses"], "addresses"))


@pytest.mark.parametrize("release", RELEASES)
def test_receipt_proof_from_a_release_still_verifies(release: str) -> None:
    record = released(release, "proof")
    proven = verify_receipt_proof(bytes.fromhex(record["answer"]["proof"][2:]), parse_genesis(json.dumps(record["genesis"])))
    assert "0x" + proven.id.hex() == record["answer"]["id"]
