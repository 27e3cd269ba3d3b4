"""The schema of `beacon_getParameters` and the records that the commands read agree with the tables of parameters."""

import msgspec
import pytest

import shard.rollup.rules
import shardnet.dev.rules  # noqa: F401  (these modules define subclasses of Parameters)
from node.rpc.methods import registry  # noqa: F401  (it imports every handler)
from node.rpc.methods.schemas import result_schemas
from node.rpc.methods.tables import TABLES, table_fields
from primitives.api.forms import from_json
from primitives.api.parameters import NetworkParameters, UpgradeState
from primitives.parameters import Parameters
from primitives.rules import NEWEST, VERSIONS
from tests.released.declared import misfits
from tests.released.shapes import shape_of
from tests.shardnet.beacon_results import parameters_result

NETWORKS = [
    *(Parameters(rules_version=version) for version in VERSIONS),
    Parameters(rules_version=NEWEST, osaka_time=None),
    Parameters(rules_version=NEWEST, amsterdam_time=5, transaction_gas_cap=True),
]


def subclasses(base):
    return [each for direct in base.__subclasses__() for each in (direct, *subclasses(direct))]


@pytest.mark.parametrize("record", TABLES)
def test_record_declares_only_fields_of_its_table_with_their_types(record):
    table = {field.name: field for field in table_fields(TABLES[record].source)}
    added = UpgradeState.__struct_fields__ if record is NetworkParameters else ()
    for field in msgspec.structs.fields(record):
        if field.name not in added:
            assert field.type in (table[field.name].kind, table[field.name].kind | None), field.name
            assert field.required == table[field.name].is_required, field.name


@pytest.mark.parametrize("parameters", NETWORKS)
def test_parameters_fit_their_schema_and_are_read_back(parameters):
    result = parameters_result(parameters)
    assert list(misfits(result_schemas().by_method["beacon_getParameters"], shape_of([result]))) == []
    read = from_json(result, NetworkParameters)
    for name in {*read.__struct_fields__} - {*UpgradeState.__struct_fields__, "economy"}:
        assert getattr(read, name) == getattr(parameters, name), name
    assert (read.economy is not None) == parameters.rules.has_staking


def test_subclasses_of_the_parameters_add_no_field_that_the_schema_would_lack():
    assert type(shard.rollup.rules.parameters_of(1000, 400_000, has_fee_floor=True)) in subclasses(Parameters)
    for subclass in subclasses(Parameters):
        assert subclass.model_fields.keys() == Parameters.model_fields.keys(), subclass


def test_descriptions_come_from_the_tables_and_use_json_names():
    schemas = result_schemas().by_record
    assert "`issuanceTargetBp`" in schemas["PolicyParameters"]["properties"]["issuanceMinBp"]["description"]
    assert "`issuance_target_bp`" in schemas["CurrentPolicy"]["properties"]["issuance_min_bp"]["description"]
    described = [field["description"] for field in schemas["NetworkParameters"]["properties"].values()]
    assert [text for text in described if "docs/" in text or "_" in text] == []
