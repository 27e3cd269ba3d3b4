"""The results of `dev` fit the schemas that it publishes in `rpc.discover`."""

import pytest

from tests.released.results.validation import violations

pytestmark = pytest.mark.long


def test_every_result_fits_its_schema(transcript):
    assert list(violations(transcript.discovered, transcript.results)) == []


@pytest.mark.parametrize("change", [{"shardCount": 2}, {"undeclared": None}, {"shards": [{}]}])
def test_wrong_result_does_not_fit(transcript, change):
    network = next(each for each in transcript.results if each.method == "shard_getNetwork")
    assert list(violations(transcript.discovered, [network._replace(result=network.result | change)]))
