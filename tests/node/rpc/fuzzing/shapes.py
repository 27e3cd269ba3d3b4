"""The types of JSON-RPC arguments, as JSON Schema."""

from typing import Any

Schema = dict[str, Any]


def list_of(item: Schema) -> Schema:
    return {"type": "array", "items": item}


def _hex(digits: str) -> Schema:
    return {"type": "string", "pattern": rf"\A0x{digits}\Z"}


def _optional(**fields: Schema) -> Schema:
    return {"type": "object", "properties": fields}


def _required(**fields: Schema) -> Schema:
    return _optional(**fields) | {"required": list(fields)}


def map_of(key: Schema, value: Schema) -> Schema:
    return {"type": "object", "propertyNames": key, "additionalProperties": value}


FLAG: Schema = {"type": "boolean"}
ADDRESS = _hex("[0-9a-fA-F]{40}")
HASH = _hex("[0-9a-f]{64}")
UINT = _hex("(0|[1-9a-f][0-9a-f]*)")
DATA = _hex("([0-9a-f]{2})*")
SLOT = _hex("[0-9a-f]{0,64}")
TAG: Schema = {"enum": ["earliest", "finalized", "safe", "latest", "pending"]}
HEIGHT: Schema = {"oneOf": [UINT, TAG, {"type": "integer"}]}
BLOCK: Schema = {"oneOf": [UINT, TAG, HASH]}
LOG_FILTER = _optional(address={"oneOf": [ADDRESS, list_of(ADDRESS)]}, topics=list_of({"oneOf": [HASH, list_of(HASH), {"type": "null"}]}))
LOG_QUERY: Schema = {
    "oneOf": [
        _optional(**LOG_FILTER["properties"], fromBlock=HEIGHT, toBlock=HEIGHT),
        _optional(**LOG_FILTER["properties"], blockHash=HASH),
    ]
}
_CALL_FIELDS = {"from": ADDRESS, "to": ADDRESS, "input": DATA, "value": UINT}
_ALL_FIELDS = _optional(
    **_CALL_FIELDS,
    **dict.fromkeys(("type", "chainId", "nonce", "gas", "gasPrice", "maxFeePerGas", "maxPriorityFeePerGas", "maxFeePerBlobGas"), UINT),
    accessList=list_of(_required(address=ADDRESS, storageKeys=list_of(HASH))),
    authorizationList=list_of(_required(chainId=UINT, address=ADDRESS, nonce=UINT, yParity=UINT, r=UINT, s=UINT)),
    blobVersionedHashes=list_of(HASH),
)
TRANSACTION: Schema = {"oneOf": [_optional(**_CALL_FIELDS), _ALL_FIELDS]}
"""Most draws of all fields contradict themselves, so half of the transactions have only those of a plain call."""
_STORAGE = map_of(HASH, HASH)
STATE_OVERRIDES = map_of(
    ADDRESS, _optional(balance=UINT, nonce=UINT, code=DATA, state=_STORAGE, stateDiff=_STORAGE, movePrecompileToAddress=ADDRESS)
)
_BLOCK_OVERRIDES = _optional(number=UINT, time=UINT, gasLimit=UINT, baseFeePerGas=UINT, feeRecipient=ADDRESS, prevRandao=HASH)
SIMULATION = _optional(
    blockStateCalls=list_of(_optional(calls=list_of(TRANSACTION), stateOverrides=STATE_OVERRIDES, blockOverrides=_BLOCK_OVERRIDES)),
    validation=FLAG,
    traceTransfers=FLAG,
    returnFullTransactions=FLAG,
) | {"required": ["blockStateCalls"]}
TRACE_OPTIONS = _optional(
    tracer={"enum": ["callTracer", "prestateTracer", "noTracer"]},
    tracerConfig=_optional(onlyTopCall=FLAG, withLog=FLAG, diffMode=FLAG),
    disableStack=FLAG,
    disableStorage=FLAG,
    enableMemory=FLAG,
    enableReturnData=FLAG,
    limit={"type": "integer"},
    timeout={"type": "string"},
)
