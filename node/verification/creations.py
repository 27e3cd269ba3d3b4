"""Describes how a contract was created, for Etherscan's `getcontractcreation`."""

from __future__ import annotations

from node.verification.chain import Chain
from node.verification.deployments import Deployments
from primitives.hashing import keccak256


async def describe_creation(chain: Chain, deployments: Deployments, address: str) -> dict[str, str] | None:
    """Return a contract's entry, or None if no transaction created it.

    Etherscan's creator is the sender of the transaction. Otterscan's is the account that ran the creation, which may be a factory.
    """
    found = await chain.call("ots_getContractCreator", address)
    transaction = found and await chain.call("eth_getTransactionByHash", found["hash"])
    # A reorganization between these calls can remove the block.
    block = transaction and transaction["blockHash"] and await chain.call("eth_getBlockByHash", transaction["blockHash"], False)
    if not block:
        return None
    sender = transaction["from"].lower()
    is_direct = transaction.get("to") is None and found["creator"] == sender
    init_code = transaction["input"] if is_direct else await _traced_init_code(chain, deployments, address, found["hash"])
    chain.charge_bytes(len(init_code))
    return {
        "contractAddress": address,
        "contractCreator": sender,
        "txHash": found["hash"],
        "blockNumber": str(int(block["number"], 16)),
        "timestamp": str(int(block["timestamp"], 16)),
        "contractFactory": "" if is_direct else found["creator"],
        "creationBytecode": init_code,
    }


async def _traced_init_code(chain: Chain, deployments: Deployments, address: str, transaction_hash: str) -> str:
    """Return the init code that a factory ran, in hexadecimal. Return an empty string if it cannot be traced."""
    target = await deployments.target(chain, address, keccak256(await chain.code(address)), transaction_hash)
    return f"0x{target.init_code.hex()}" if target.init_code else ""
