"""The API's action `getLogs`, as a bounded series of `eth_getLogs` calls.

Tools request all blocks to find the event of a contract's creation, but `eth_getLogs` accepts a limited range, and no pruned blocks.
So the search starts at the block that created the contract, and proceeds in ranges.
"""

from __future__ import annotations

from itertools import combinations

import msgspec

from node.rpc.errors import INVALID_PARAMS, PRUNED, RESPONSE_TOO_LARGE
from node.verification.chain import Chain, RefusedError
from node.verification.form import Form
from node.verification.jobs import Metrics
from node.verification.limits import LOG_PAGE_BYTES_MAX, LOG_PAGE_MAX, LOG_SEARCHES_MAX, LOGS_PAGED_MAX
from node.verification.messages import VerificationError
from node.verification.responses import Body, success
from primitives.evm.proxies import DELEGATION_PREFIX
from shard.executor.queries.reads import INDEXED_BLOCKS_MAX

_TOPICS = range(4)
_NARROWING = 16
"""A range with too many logs is divided by this factor. Each successful search doubles the range again."""
_LOGS = msgspec.json.Decoder(list[msgspec.Raw])


async def get_logs(metrics: Metrics, form: Form, chain: Chain) -> Body:
    """Return one page of the matching logs, oldest first. If a limit ends the search early, `nextBlock` says where to continue."""
    criteria = _criteria(form)
    skipped, wanted = _page(form)
    head = int(await chain.call("eth_blockNumber"), 16)
    first = _block(form, "fromblock", 0, head)
    last = min(head, _block(form, "toblock", head, head))
    if "address" in criteria and first <= last:
        first = await _first_with_code(chain, str(criteria["address"]), first, last)
    logs: list[msgspec.Raw] = []
    blocks = INDEXED_BLOCKS_MAX
    for _ in range(LOG_SEARCHES_MAX):
        if first > last or len(logs) == wanted or sum(map(len, logs)) > LOG_PAGE_BYTES_MAX:
            break
        end = min(last, first + blocks - 1)
        try:
            found = _LOGS.decode(await chain.call_raw("eth_getLogs", criteria | {"fromBlock": hex(first), "toBlock": hex(end)}))
        except RefusedError as error:
            if error.code not in (INVALID_PARAMS, RESPONSE_TOO_LARGE) or end == first:
                raise
            blocks = max(1, (end - first + 1) // _NARROWING)
            continue
        logs += [log.copy() for log in found[skipped : skipped + wanted - len(logs)]]
        skipped = max(0, skipped - len(found))
        first = end + 1
        blocks = min(INDEXED_BLOCKS_MAX, 2 * blocks)
    body: Body = success([_entry(log) for log in logs]) if logs else {"status": "0", "message": "No records found", "result": []}
    if first > last or len(logs) == wanted:
        return body
    metrics.limit_hit("log_searches_max")
    return body | {"nextBlock": str(first)}


def _criteria(form: Form) -> dict[str, object]:
    """Return the address and the topics of a request, as a filter of `eth_getLogs`."""
    names = [f"topic{i}" for i in _TOPICS]
    topics = [form.matching(name, "(0x[0-9a-fA-F]{64})?", "0x and 64 hex digits") or None for name in names]
    for one, other in combinations(_TOPICS, 2):
        for name in (f"topic{one}_{other}_opr", f"topic{other}_{one}_opr"):
            form.matching(name, "(and)?", "and, or send one request for each alternative")
    while topics and topics[-1] is None:  # A filter's empty position still requires that the log has a topic there.
        topics.pop()
    return {"topics": topics} | ({"address": form.address("address")} if form.text("address") or not topics else {})


def _page(form: Form) -> tuple[int, int]:
    """Return the number of logs before the requested page, and the page's size."""
    page, size = (int(form.matching(name, "[0-9]{0,9}", "a decimal number") or 0) for name in ("page", "offset"))
    size = min(size or LOG_PAGE_MAX, LOG_PAGE_MAX)
    page = max(page, 1)
    if page * size > LOGS_PAGED_MAX:
        raise VerificationError(f"page times offset is over {LOGS_PAGED_MAX}: continue with a later fromBlock", "logs_paged_max")
    return (page - 1) * size, size


def _block(form: Form, name: str, default: int, head: int) -> int:
    text = form.matching(name, "[0-9]{0,18}|0x[0-9a-fA-F]{1,15}|latest", "a block number, or latest")
    return head if text == "latest" else int(text, 16) if text.startswith("0x") else int(text or default)


async def _first_with_code(chain: Chain, address: str, first: int, last: int) -> int:
    """Return the first block of a range after which a contract exists, by bisection. Return `first` if that block is unknown."""
    code = await chain.old_code(address, last)
    if not code or code.startswith(DELEGATION_PREFIX):  # An account can end a delegation, and start another one.
        return first
    absent = first - 1
    present = last
    is_pruned = False
    while present - absent > 1:
        middle = (absent + present) // 2
        try:
            if await chain.old_code(address, middle):
                present = middle
                continue
            is_pruned = False
        except RefusedError as error:
            if error.code != PRUNED:
                raise
            is_pruned = True
        absent = middle
    # A contract that is older than the history may have pruned logs. The search then fails, and names the oldest block.
    return first if is_pruned else present


def _entry(encoded: msgspec.Raw) -> Body:
    log: Body = msgspec.json.decode(encoded)
    return log | {"timeStamp": log.get("blockTimestamp")}
