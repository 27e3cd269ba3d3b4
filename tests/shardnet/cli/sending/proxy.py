"""A proxy on loopback that starts to fail once it has passed on a transaction."""

import http.client
import json
from contextlib import ExitStack, closing
from itertools import cycle
from urllib.parse import urlsplit

from node.peers.forwarding.forwarder import MAY_BE_ACCEPTED
from tests.shardnet.apps.following.provider import serving
from tests.waiting import HANG_TIMEOUT_SECONDS

SENDING = ("eth_sendRawTransaction", "eth_sendUnsignedTransaction", "beacon_sendOperation", "dev_faucet")
UNHOSTED = "shard 0 is not hosted by this node"
FAILURES = {
    "out of service": 503,
    "hangs up": None,
    "busy": {"code": -32005, "message": "busy: too many large responses are being sent, try again"},
    "no peer": {"code": -32000, "message": f"{UNHOSTED} or its peers: use a node that hosts it, or retry once one connects"},
    "lost peer": {"code": -32000, "message": f"{UNHOSTED}, and no peer that hosts it has responded: try again", "advice": MAY_BE_ACCEPTED},
    "slow peer": {"code": -32002, "message": "the peer for shard 0 did not respond within 10 s"},
}
FULL_QUEUE = {"code": -32005, "message": "busy: 512 forwarded requests are in flight, try again"}
SECONDS_PER_FAILURE = 200


class Proxy(ExitStack):
    """Forwards requests to nodes. Tests set its attributes before they run a command."""

    def __init__(self):
        super().__init__()
        self.failures = cycle(FAILURES.values())
        self.healthy_sends = 0
        """Number of transactions to pass on before the one at which the failures start."""
        self.loses_response = False
        """Whether the response to that transaction is the first failure."""
        self.is_outage = False
        """Whether all later requests fail, and `skipped_seconds` grows. Otherwise every second request fails."""
        self.is_failing = False
        self.failed = 0
        self.skipped_seconds = 0
        self.accepted = []
        """The hashes that nodes have returned for transactions and operations, each once."""
        self._has_just_failed = False

    def before(self, url):
        """Return a URL that leads to the node at `url` through this proxy."""
        port = self.enter_context(serving(lambda path, _, calls: self._respond(urlsplit(url).netloc, path, calls)))
        return f"http://127.0.0.1:{port}"

    def _respond(self, node, path, calls):
        if self.is_failing and (self.is_outage or not self._has_just_failed):
            return self._fail(calls)
        self._has_just_failed = False
        with closing(http.client.HTTPConnection(node, timeout=HANG_TIMEOUT_SECONDS)) as connection:
            connection.request("POST", path, json.dumps(calls), {"Content-Type": "application/json"})
            responses = json.loads(connection.getresponse().read())
        for call, response in zip(calls, responses, strict=True):
            if call["method"] in SENDING and (result := response.get("result")):
                hash = result["transactionHash"] if isinstance(result, dict) else result
                self.accepted += [hash] * (hash not in self.accepted)
        if not self.is_failing and len(self.accepted) > self.healthy_sends:
            self.is_failing = True
            if self.loses_response:
                return self._fail(calls)
        return 200, responses

    def _fail(self, calls):
        self._has_just_failed = True
        self.failed += 1
        self.skipped_seconds += SECONDS_PER_FAILURE * self.is_outage
        failure = next(self.failures)
        if failure is None:
            raise ConnectionResetError
        if isinstance(failure, int):
            return failure, "no backend"
        return 200, [{"jsonrpc": "2.0", "id": call["id"], "error": failure} for call in calls]
