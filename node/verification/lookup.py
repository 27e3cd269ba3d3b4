"""Finds records for the requests of the API, by address, code or name. Files are read in a thread."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeVar, TypeVarTuple

import trio

from node.verification.chain import Chain
from node.verification.deployments import Deployments
from node.verification.index import Entry
from node.verification.jobs import Metrics
from node.verification.limits import CREATION_CODES_COMPARED_MAX, ENTRIES_PER_CALL, SEARCH_RESULTS_MAX
from node.verification.messages import Record
from node.verification.origins import Target
from node.verification.ranking import choose, count_creations
from node.verification.records import Records
from node.verification.responses import Body, success

Arguments = TypeVarTuple("Arguments")
Result = TypeVar("Result")


class Lookup:
    """Reads the records of all shards. `records` is None without a folder."""

    def __init__(self, records: Records | None, metrics: Metrics) -> None:
        self._records = records
        self._metrics = metrics
        self._readers = trio.CapacityLimiter(1)
        self.deployments = Deployments(metrics)

    async def find(self, chain: Chain, code_hash: bytes, address: str) -> tuple[Record, str] | None:
        """Return the record that an address shows, and the address that lends it, if any. Without `address`, return the main record."""
        if self._records is None:
            return None
        lender = ""
        await self._charge_entries(chain, code_hash)
        if address:
            entries = await self._in_thread(self._records.index.of_code, code_hash)
            target = Target(0, "")
            if any(entry.origin for entry in entries):
                target = await self.deployments.target(chain, address, code_hash)
            if (creations := await self._in_thread(count_creations, entries)) > CREATION_CODES_COMPARED_MAX:
                self._metrics.limit_hit("creation_codes_compared_max")
            chain.charge_bytes(min(creations, CREATION_CODES_COMPARED_MAX) * len(target.init_code))
            if (choice := await self._in_thread(choose, entries, target)) is None:
                return None
            file_name = choice.entry.file_name
            lender = choice.lender
        else:
            file_name = await self._in_thread(self._records.main_file, code_hash)
        if not (size := await self._in_thread(self._records.size, file_name)):
            return None
        # The client pays first, or each refused request would still make the node decode megabytes.
        chain.charge_bytes(size)
        record = await self._in_thread(self._records.read, file_name)
        return None if record is None else (record, lender)

    async def search(self, chain: Chain, text: str) -> Body:
        """Return the response to `searchcontracts`."""
        await self._charge_entries(chain, None)
        found = [] if self._records is None else await self._in_thread(self._records.index.search, text, SEARCH_RESULTS_MAX + 1)
        is_complete = len(found) <= SEARCH_RESULTS_MAX
        if not is_complete:
            self._metrics.limit_hit("contract_search_results_max")
        return success([_search_result(entry) for entry in found[:SEARCH_RESULTS_MAX]]) | {"complete": is_complete}

    async def _charge_entries(self, chain: Chain, code_hash: bytes | None) -> None:
        """Make the client pay for examining the entries of a code, or with None, all entries."""
        if self._records is not None and chain.charge is not None:
            chain.charge(await self._in_thread(self._records.index.count, code_hash) // ENTRIES_PER_CALL)

    async def _in_thread(self, function: Callable[[*Arguments], Result], *arguments: *Arguments) -> Result:
        return await trio.to_thread.run_sync(function, *arguments, limiter=self._readers)


def _search_result(entry: Entry) -> Body:
    place = {"shard": entry.origin and entry.origin.shard, "address": entry.origin and entry.origin.address}
    return {"name": entry.name, "match": entry.match, "codeHash": f"0x{entry.code_hash.hex()}", **place}
