"""The genesis files, deployed code and receipt proofs of every release are still valid. `changes.txt` cannot waive these tests."""

import json

import pytest

from consensus.beacon.receipt_proof import verify_receipt_proof
from primitives.genesis import parse_genesis
from tests.released.history import RELEASES, record_of
from tests.released.kept import compare
from tests.released.kinds import STORED

pytestmark = pytest.mark.parametrize("release", RELEASES)


@pytest.fixture(scope="module", params=STORED)
def kind(request):
    return request.param


@pytest.fixture(scope="module")
def today(kind):
    return STORED[kind]()


def test_genesis_files_and_deployed_code_of_a_release_keep_their_meaning(release, kind, today):
    assert [str(one) for one in compare(record_of(release, kind), today, kind)] == []


def test_receipt_proof_from_a_release_still_verifies(release):
    record = record_of(release, "proof")
    proven = verify_receipt_proof(bytes.fromhex(record["answer"]["proof"][2:]), parse_genesis(json.dumps(record["genesis"])))
    assert "0x" + proven.id.hex() == record["answer"]["id"]
