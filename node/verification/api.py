"""Etherscan's API for contracts (docs/reference/verification.md#the-verification-api)."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from pathlib import Path

import msgspec

from node.rpc.context import CLIENT_USAGE
from node.rpc.dispatch import Charge, Dispatcher
from node.rpc.errors import RateLimitError
from node.rpc.transport.exchange import Request
from node.verification.chain import Chain
from node.verification.creations import describe_creation
from node.verification.form import ADDRESS, Form
from node.verification.jobs import Jobs, Metrics
from node.verification.limits import CREATIONS_MAX
from node.verification.logs import get_logs
from node.verification.lookup import Lookup
from node.verification.messages import MISMATCH, Record, Submission, VerificationError
from node.verification.proxies import check_proxy, implementation_of, submit_proxy
from node.verification.records import Records
from node.verification.responses import NOT_VERIFIED, Body, failure, source_entry, status_body, success
from node.verification.retries import API_KEY, BARE_FAILURE, Retries
from primitives.economy import STAKING
from primitives.hashing import keccak256
from primitives.support.log_events import LogEvent
from shard.contracts import DEPLOYER_ADDRESS, INBOX, MOVER, OUTBOX, RINGS

_SYSTEM_ADDRESSES = frozenset(f"0x{address.hex()}" for address in (OUTBOX, INBOX, STAKING, MOVER, DEPLOYER_ADDRESS, *RINGS))
_FORMAT = "solidity-standard-json-input"
_QUALIFIED_NAME = ".+:[A-Za-z_$][A-Za-z0-9_$]{0,127}"
_NAME_PART = "[A-Za-z0-9_$]{1,128}"
_LOG = logging.getLogger(__name__)


class ContractApi:
    """Handles the API's requests for all shards. `jobs` is None without compilers, and `records` without a folder."""

    def __init__(self, compilers: Mapping[str, Path], records: Records | None, jobs: Jobs | None, metrics: Metrics) -> None:
        self._compilers = compilers
        self._lookup = Lookup(records, metrics)
        self._jobs = jobs
        self._metrics = metrics
        self._retries = Retries()
        self._actions: dict[str, Callable[[Form, Chain], Awaitable[Body]]] = {
            "getabi": self._abi,
            "getsourcecode": self._source_code,
            "searchcontracts": self._search,
            "getcontractcreation": self._creations,
            "verifysourcecode": self._submit,
            "checkverifystatus": self._status,
            "verifyproxycontract": submit_proxy,
            "checkproxyverification": check_proxy,
        }

    async def respond(self, request: Request, body: bytes, dispatcher: Dispatcher, charge: Charge | None) -> bytes:
        """Return the JSON response to a request for the shard of `dispatcher`. Raise `RateLimitError` if `charge` does."""
        chain = Chain(dispatcher, charge)
        try:
            form = Form(request.query, body)
            module = form.matching("module", "contract|logs", "contract or logs, the only modules here, in the query or a URL-encoded body")
            actions = self._actions if module == "contract" else {"getLogs": partial(get_logs, self._metrics)}
            action = form.matching("action", "|".join(actions), f"one of {', '.join(actions)}")
            # Any web page can cause a GET that has no Origin header.
            if action == "verifysourcecode" and request.method != "POST":
                raise VerificationError("verifysourcecode does not accept this HTTP method: use POST")
            response = await actions[action](form, chain)
        except VerificationError as error:
            if error.limit:
                self._metrics.limit_hit(error.limit)
            response = failure(str(error))
        except RateLimitError:
            raise
        except Exception as error:  # Neither a bug nor a peer's malformed result may stop a validator.
            _LOG.error(LogEvent("rpc_fault", method="contract API"), exc_info=error)
            response = failure("internal error: see the node's log")
        return msgspec.json.encode(response)

    async def _find(self, form: Form, chain: Chain) -> tuple[Record | None, dict[str, Body]]:
        """Return the requested record, and the field that describes it in a response."""
        if form.text("codehash"):
            code_hash = bytes.fromhex(form.matching("codehash", "0x[0-9a-fA-F]{64}", "0x and 64 hex digits")[2:])
            address = form.text("address") and form.address("address")
        elif (address := form.address("address")).lower() in _SYSTEM_ADDRESSES:
            return None, {}
        else:
            code_hash = keccak256(await chain.code(address))
        found = await self._lookup.find(chain, code_hash, address)
        if found is None:
            return None, {}
        record, lender = found
        mark = {"similarMatch": lender} if lender else {}
        return record, {"contract": {"name": record.name, "match": record.match, "codeHash": f"0x{code_hash.hex()}", **mark}}

    async def _search(self, form: Form, chain: Chain) -> Body:
        return await self._lookup.search(chain, form.matching("name", _NAME_PART, "a part of a contract's name"))

    async def _abi(self, form: Form, chain: Chain) -> Body:
        record, summary = await self._find(form, chain)
        return failure(NOT_VERIFIED) if record is None else success(record.abi) | summary

    async def _source_code(self, form: Form, chain: Chain) -> Body:
        # The record is read last, so that no request holds its megabytes while it waits for a shard.
        implementation = await implementation_of(chain, form.address("address")) if form.text("address") else ""
        record, summary = await self._find(form, chain)
        mark = {"SimilarMatch": summary.get("contract", {}).get("similarMatch", "")}
        return success([source_entry(record, implementation) | mark]) | summary

    async def _creations(self, form: Form, chain: Chain) -> Body:
        addresses = form.matching("contractaddresses", f"{ADDRESS}(,{ADDRESS})*", "addresses with commas between them").split(",")
        if len(addresses) > CREATIONS_MAX:
            raise VerificationError(f"there are over {CREATIONS_MAX} addresses: request them in parts", "contract_creations_max")
        found = [creation for address in addresses if (creation := await describe_creation(chain, self._lookup.deployments, address))]
        return success(found) if found else failure(None, "No data found")

    async def _submit(self, form: Form, chain: Chain) -> Body:
        jobs = self._enabled_jobs()
        form.matching("codeformat", _FORMAT, f"{_FORMAT}, because flattened sources and other languages are not supported")
        address = form.address("contractaddress")
        if address.lower() in _SYSTEM_ADDRESSES:
            raise VerificationError("this is a system contract, whose ABI is built in: give the address of your own contract")
        file, _, name = form.matching("contractname", _QUALIFIED_NAME, "FILE:NAME, such as src/Vault.sol:Vault").rpartition(":")
        version = self._version(form.text("compilerversion").removeprefix("v"))
        code = await chain.code(address)
        if not code:
            raise VerificationError(f"Unable to locate ContractCode at {address}: wait for the deployment, or correct the URL's shard")
        target = await self._lookup.deployments.target(chain, address, keccak256(code))
        submission = Submission(code, form.encoded("sourcecode"), file, name, version, str(self._compilers[version]), target)
        client = CLIENT_USAGE.get()
        guid = jobs.submit(submission, None if client is None else client.name)
        if form.encoded("apikey") == API_KEY.encode():
            self._retries.note_submission(guid, (None if client is None else client.name, address.lower()))
        return success(guid)

    async def _status(self, form: Form, _: Chain) -> Body:
        status = self._enabled_jobs().status(form.text("guid"))
        return failure(BARE_FAILURE) if status.error == MISMATCH and self._retries.invite(form.text("guid")) else status_body(status)

    def _enabled_jobs(self) -> Jobs:
        if self._jobs is None:
            raise VerificationError("verification is off on this node: ask its operator to add --compiler, or the setting compilers")
        return self._jobs

    def _version(self, wanted: str) -> str:
        """Return the known version that a client names, with or without its commit and platform."""
        wanted = wanted.replace(" ", "+")  # A plus sign that was not URL-encoded arrives as a space.
        for version in self._compilers:
            if wanted.startswith(version) or wanted == version.partition("+")[0]:
                return version
        known = ", ".join(self._compilers)
        raise VerificationError(f"this node has only solc {known}: build with such a version, or ask its operator to add yours")
