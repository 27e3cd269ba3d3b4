"""The formats of Etherscan's responses. Tools compare the capitalized texts literally."""

from __future__ import annotations

from node.verification.jobs import Status
from node.verification.messages import Record

Body = dict[str, object]
NOT_VERIFIED = "Contract source code not verified"
_EMPTY_FIELDS = ("SourceCode", "ContractName", "CompilerVersion", "ConstructorArguments", "Library", "LicenseType", "SwarmSource")


def success(result: object) -> Body:
    """Return a response with status 1."""
    return {"status": "1", "message": "OK", "result": result}


def failure(result: str | None, message: str = "NOTOK") -> Body:
    """Return a response with status 0."""
    return {"status": "0", "message": message, "result": result}


def status_body(status: Status) -> Body:
    """Return the response to `checkverifystatus`."""
    match status.result:
        case "pending":
            return failure("Pending in queue")
        case "exact" | "partial":
            return success("Pass - Verified")
        case "known":
            return success("Already Verified")
        case "failed":
            return failure(f"Fail - Unable to verify: {status.error}")


def source_entry(record: Record | None, implementation: str) -> Body:
    """Return the entry of `getsourcecode`. It has no constructor arguments, because runtime code does not prove them."""
    entry: Body = dict.fromkeys(_EMPTY_FIELDS, "")
    entry |= {"Proxy": "1" if implementation else "0", "Implementation": implementation}
    if record is None:
        return entry | {"ABI": NOT_VERIFIED}
    return entry | {
        "SourceCode": record.source_code,
        "ABI": record.abi,
        "ContractName": record.name,
        "ContractFileName": record.file,
        "CompilerVersion": f"v{record.version}",
        "OptimizationUsed": str(int(record.is_optimized)),
        "Runs": str(record.runs),
        "EVMVersion": record.evm_version,
    }
