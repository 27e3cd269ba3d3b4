"""The parameters of every method as JSON Schema, taken from the specification where it defines the method."""

from __future__ import annotations

from functools import cache
from typing import Any

import yaml

from node.rpc.methods.registry import ALIASES
from tests.conformance.rpc.schema import SOURCES, schemas

Schema = dict[str, Any]


def _ref(name: str) -> Schema:
    return {"$ref": f"#/components/schemas/{name}"}


ADDRESS, HASH, UINT, BLOCK, DATA = _ref("address"), _ref("hash32"), _ref("uint"), _ref("BlockNumberOrTagOrHash"), _ref("bytes")
SHARD: Schema = {"type": "integer", "minimum": 0, "maximum": 3}
COUNT: Schema = {"type": "integer", "minimum": 0, "maximum": 2000}
HEIGHT: Schema = {"oneOf": [_ref("BlockNumberOrTag"), {"type": "integer"}]}
TRACE_TYPES: Schema = {"type": "array", "items": {"enum": ["trace", "stateDiff", "vmTrace"]}}
LOG_FILTER: Schema = {
    "type": "object",
    "properties": {
        "address": {"oneOf": [ADDRESS, {"type": "array", "items": ADDRESS}]},
        "topics": {"type": "array", "items": {"oneOf": [HASH, {"type": "null"}]}},
    },
}
TOPIC: Schema = {
    "oneOf": [{"enum": ["newHeads", "logs", "newPendingTransactions", "syncing", "finalized", "receipts"]}, {"type": "string"}]
}
OURS: dict[str, list[Schema]] = {
    "rpc_modules": [],
    "rpc.discover": [],
    "web3_clientVersion": [],
    "web3_sha3": [DATA],
    "net_listening": [],
    "net_peerCount": [],
    "shard_getNetwork": [],
    "shard_getBalances": [ADDRESS, BLOCK],
    "shard_getSupply": [],
    "shard_findUsers": [{"type": "array", "items": ADDRESS}, {"oneOf": [HASH, {"type": "null"}]}],
    "shard_getAccountsPage": [HEIGHT, {"oneOf": [HASH, {"type": "null"}]}, COUNT],
    "shard_getLoad": [],
    "shard_getAffinity": [{"oneOf": [ADDRESS, {"type": "null"}]}],
    "shard_advisePlacement": [],
    "shard_chooseShard": [ADDRESS, {"type": "array", "items": ADDRESS}],
    "shard_locate": [ADDRESS],
    "shard_buildMove": [{"type": "array", "items": ADDRESS}, {"type": "array", "items": ADDRESS}, SHARD],
    "shard_getMove": [HASH],
    "shard_getRevenue": [{"type": "string"}, UINT],
    "shard_getRecordedLoad": [UINT, COUNT],
    "shard_getCrossShardTransaction": [HASH],
    "shard_getDroppedTransaction": [HASH],
    "shard_getPendingReceipts": [SHARD, SHARD, {"type": "object", "properties": {"from": UINT, "limit": COUNT}}],
    "shard_buildTransfer": [SHARD, ADDRESS, UINT, UINT],
    "shard_buildCall": [SHARD, ADDRESS, UINT, DATA, UINT, UINT, ADDRESS, ADDRESS],
    "shard_getReceiptProof": [HASH],
    "shard_simulateTransaction": [_ref("GenericTransaction")],
    "beacon_getHead": [],
    "beacon_getBlock": [{"oneOf": [HEIGHT, HASH]}],
    "beacon_getValidators": [],
    "beacon_getCommittees": [UINT],
    "beacon_getFinality": [SHARD, UINT],
    "beacon_getCrosslinks": [SHARD, HEIGHT, COUNT],
    "beacon_getEvidence": [HEIGHT, COUNT],
    "beacon_getParameters": [],
    "beacon_getEconomy": [UINT],
    "beacon_getEconomyHistory": [UINT, COUNT],
    "beacon_getValidatorRewards": [UINT, UINT, COUNT],
    "beacon_getStakes": [],
    "beacon_getDelegations": [ADDRESS],
    "beacon_getStakingOperation": [HASH],
    "beacon_getProposals": [],
    "beacon_sendOperation": [DATA],
    "beacon_sendEvidence": [DATA],
    "dev_faucet": [ADDRESS, UINT],
    "dev_snapshot": [],
    "dev_revert": [UINT],
    "dev_mine": [COUNT, COUNT],
    "dev_settle": [],
    "dev_holdMessages": [{"type": "boolean"}],
    "dev_heldMessages": [],
    "dev_deliverMessage": [SHARD, SHARD],
    "eth_sendRawTransactionSync": [DATA, COUNT],
    "anvil_mine": [COUNT, COUNT],
    "hardhat_metadata": [],
    "dev_jumpEpoch": [],
    "dev_setAutomine": [{"type": "boolean"}],
    "evm_setAutomine": [{"type": "boolean"}],
    "dev_getAutomine": [],
    "dev_setIntervalMining": [COUNT],
    "evm_setIntervalMining": [COUNT],
    "dev_getIntervalMining": [],
    "dev_reset": [{"type": "object"}],
    "dev_dropTransaction": [HASH],
    "anvil_dropTransaction": [HASH],
    "dev_setNextBlockBaseFeePerGas": [UINT],
    "dev_setPrevRandao": [HASH],
    "dev_setCoinbase": [ADDRESS],
    "dev_setBlockGasLimit": [UINT],
    "anvil_nodeInfo": [],
    "dev_dumpState": [],
    "dev_loadState": [DATA],
    "dev_increaseTime": [UINT],
    "dev_setNextBlockTimestamp": [UINT],
    "evm_mine": [UINT],
    "anvil_rollback": [COUNT],
    "anvil_reorg": [COUNT, {"type": "array"}],
    "eth_sendUnsignedTransaction": [_ref("GenericTransaction")],
    "eth_sendTransactionSync": [_ref("GenericTransaction")],
    "evm_mine_detailed": [UINT],
    "anvil_setTime": [UINT],
    "anvil_setBlockTimestampInterval": [COUNT],
    "hardhat_setBlockTimestampInterval": [COUNT],
    "anvil_removeBlockTimestampInterval": [],
    "anvil_addBalance": [ADDRESS, UINT],
    "anvil_dealERC20": [ADDRESS, ADDRESS, UINT],
    "anvil_setERC20Allowance": [ADDRESS, ADDRESS, ADDRESS, UINT],
    "anvil_dropAllTransactions": [],
    "anvil_removePoolTransactions": [ADDRESS],
    "anvil_setLoggingEnabled": [{"type": "boolean"}],
    "hardhat_setLoggingEnabled": [{"type": "boolean"}],
    "anvil_setMinGasPrice": [UINT],
    "anvil_enableTraces": [],
    "hardhat_addCompilationResult": [{"type": "string"}, {"type": "object"}, {"type": "object"}],
    "dev_setBalance": [ADDRESS, UINT],
    "dev_setNonce": [ADDRESS, UINT],
    "dev_setCode": [ADDRESS, DATA],
    "dev_setStorageAt": [ADDRESS, UINT, HASH],
    "dev_impersonateAccount": [ADDRESS],
    "dev_stopImpersonatingAccount": [ADDRESS],
    "dev_autoImpersonateAccount": [{"type": "boolean"}],
    "eth_sendTransaction": [_ref("GenericTransaction")],
    "shard_subscribe": [TOPIC, LOG_FILTER],
    "shard_unsubscribe": [UINT],
    "eth_subscribe": [TOPIC, LOG_FILTER],
    "eth_unsubscribe": [UINT],
    "eth_getUncleCountByBlockNumber": [HEIGHT],
    "eth_getUncleCountByBlockHash": [HASH],
    "eth_getUncleByBlockNumberAndIndex": [HEIGHT, UINT],
    "eth_getUncleByBlockHashAndIndex": [HASH, UINT],
    "eth_getRawTransactionByHash": [HASH],
    "eth_getRawTransactionByBlockNumberAndIndex": [HEIGHT, UINT],
    "eth_getRawTransactionByBlockHashAndIndex": [HASH, UINT],
    "eth_getTransactionBySenderAndNonce": [ADDRESS, COUNT],
    "eth_getAccount": [ADDRESS, BLOCK],
    "eth_getAccountInfo": [ADDRESS, BLOCK],
    "txpool_inspect": [],
    "eth_pendingTransactions": [],
    "eth_mining": [],
    "eth_requestAccounts": [],
    "anvil_getGenesisTime": [],
    "ots_getApiLevel": [],
    "ots_hasCode": [ADDRESS, {"oneOf": [BLOCK, COUNT]}],
    "ots_getTransactionError": [HASH],
    "ots_traceTransaction": [HASH],
    "ots_getInternalOperations": [HASH],
    "ots_getBlockDetails": [HEIGHT],
    "ots_getBlockDetailsByHash": [HASH],
    "ots_getBlockTransactions": [HEIGHT, COUNT, COUNT],
    "ots_searchTransactionsBefore": [ADDRESS, COUNT, COUNT],
    "ots_searchTransactionsAfter": [ADDRESS, COUNT, COUNT],
    "ots_getTransactionBySenderAndNonce": [ADDRESS, COUNT],
    "ots_getContractCreator": [ADDRESS],
    "trace_transaction": [HASH],
    "trace_block": [BLOCK],
    "trace_filter": [
        {"type": "object", "properties": {"fromBlock": HEIGHT, "toAddress": {"type": "array", "items": ADDRESS}, "count": COUNT}}
    ],
    "trace_call": [_ref("GenericTransaction"), TRACE_TYPES, BLOCK],
    "trace_replayTransaction": [HASH, TRACE_TYPES],
    "trace_replayBlockTransactions": [BLOCK, TRACE_TYPES],
    "erigon_getHeaderByNumber": [HEIGHT],
    "debug_traceCall": [
        _ref("GenericTransaction"),
        BLOCK,
        {
            "type": "object",
            "properties": {
                "tracer": {"enum": ["callTracer", "prestateTracer", "noTracer"]},
                "tracerConfig": {
                    "type": "object",
                    "properties": {"onlyTopCall": {"type": "boolean"}, "withLog": {"type": "boolean"}, "diffMode": {"type": "boolean"}},
                },
                "disableStack": {"type": "boolean"},
                "enableMemory": {"type": "boolean"},
                "limit": {"type": "integer"},
            },
        },
    ],
}
"""Schemas of the methods that the specification does not define."""


@cache
def parameters() -> dict[str, list[Schema]]:
    """Return the parameter schemas of each method."""
    files = [file for folder in ("eth", "debug", "txpool") for file in sorted((SOURCES / folder).glob("*.yaml"))]
    methods = [method for file in files for method in yaml.safe_load(file.read_text())]
    ours = OURS | {alias: OURS[name] for alias, name in ALIASES.items()}
    return ours | {method["name"]: [parameter["schema"] for parameter in method["params"]] for method in methods}


def resolve(schema: Schema) -> Schema:
    """Follow `$ref` and return the schema that it points to."""
    while "$ref" in schema:
        schema = schemas()[schema["$ref"].rpartition("/")[2]]
    return schema
