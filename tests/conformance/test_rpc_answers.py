"""answers.toml lists existing files, each once, and none that the specification already marks as schema-only."""

from tests.conformance.rpc.exchanges import ANSWERS, by_schema, files
from tests.needs import NEEDS_VECTORS


@NEEDS_VECTORS
def test_each_schema_only_rpc_vector_exists_and_has_a_documented_reason() -> None:
    listed = [line.strip(' ",') for line in ANSWERS.read_text().splitlines() if line.startswith('    "')]
    assert sorted(listed) == sorted(by_schema())
    assert by_schema().keys() <= {file.name for file in files() if not file.by_schema}
    assert all(entry["reason"] for entry in by_schema().values())
