"""One or more requests of each type that only reads."""

from node.executors.requests import calls, reads, work
from shard.simulations import BlockToSimulate, CallToSimulate
from shard.views import LogFilter, TraceConfig, TraceFilter, big
from tests.node.executors.support import request
from tests.shard.executor.support import LOGGER, address

CALL = CallToSimulate(address(0), LOGGER, None, None, *[b""] * 4)


def read_requests(root, logged, outgoing):
    """Return read-only requests about the block `root`, its transaction `logged` and its receipt `outgoing`."""
    return [
        work.Body(root),
        work.Blocks(1, 9),
        work.UserTransactions(root),
        work.OutgoingBundle(1, 0, 9),
        work.OutgoingBundles((work.OutgoingBundle(1, 0, 9), work.OutgoingBundle(1, 99, 1))),
        reads.Header("latest"),
        reads.Block(root),
        reads.Block(77),
        reads.Outline(root),
        reads.Transaction(logged),
        reads.TransactionAt(1, 1),
        reads.Receipt(logged),
        reads.BlockReceipts(1),
        reads.ReceiptsAt(1, 1, 9),
        reads.BlockLogs(root),
        reads.Account("earliest", address(0)),
        reads.Code(1, LOGGER),
        reads.Storage(1, LOGGER, big(2**255)),
        reads.OutgoingById(outgoing.id),
        reads.AccountsPage(1, None, 3),
        calls.Proof(1, LOGGER, (big(2**255),)),
        calls.StorageWords(1, LOGGER, (big(2**255), big(0))),
        *(calls.ReceiptPath(outgoing.id, count) for count in (1, 9, None)),
        calls.EncodedHeaders(0, 2),
        calls.Logs(LogFilter(0, "latest", addresses=(LOGGER,), topics=(None,))),
        calls.Call("latest", request(LOGGER)),
        calls.CreateAccessList("latest", request(LOGGER)),
        calls.EstimateGas("latest", request(LOGGER)),
        calls.FindUsers((LOGGER,), None),
        calls.FeeHistory(2, 1, (50.0,)),
        calls.TraceTransaction(logged, TraceConfig()),
        calls.TraceBlock(1, TraceConfig("callTracer")),
        calls.TraceCall("latest", request(LOGGER), TraceConfig("prestateTracer")),
        calls.TransactionFrames(logged),
        calls.BlockFrames(1),
        calls.SearchFrames(TraceFilter(0, "latest", (address(1),), count=2)),
        calls.ReplayBlock(1, TraceConfig("parity", diff_mode=True)),
        calls.Search(address(0), 99, 3, before=True),
        calls.SentBy(address(0), 0),
        calls.Creator(LOGGER),
        calls.Simulate("latest", (BlockToSimulate(9, 9999, calls=(CALL,)),), False, True),
    ]
