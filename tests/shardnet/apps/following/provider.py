"""A proxy on loopback that makes a node behave like a commercial endpoint: it wants a key, limits requests, and lacks old blocks."""

import base64
import http.client
import json
import threading
from contextlib import closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

from tests.waiting import HANG_TIMEOUT_SECONDS

PASSWORD, API_KEY = "open/sesame", "k3y-0f-the-user"
BLOCK_ARGUMENT = {"eth_getBlockByNumber": 0, "eth_getCode": 1, "eth_call": 1, "eth_getBalance": 1, "eth_getStorageAt": 2}


class Provider:
    """Forwards to the node at `target`. Tests change its attributes while it runs."""

    def __init__(self, target):
        self.target, self.url = urlsplit(target), ""
        self.first_block = 0
        """Requests for older blocks, except block 0, get error 4444."""
        self.log_blocks_max = 10**9
        self.limit_every = 0
        """Every so many requests, one is turned away: with HTTP 429 and with a JSON-RPC error in turn."""
        self.around_send = None
        """If set, it is called once, in place of forwarding the next transaction, with a function that does the forwarding."""
        self.requests, self.limited = 0, 0
        self.calls = []
        """The method and parameters of each call that was not turned away."""
        self._lock = threading.Lock()

    def count(self, method):
        return sum(name == method for name, _ in list(self.calls))

    def answer(self, target, headers, body):
        """Return the HTTP status and the JSON for a request."""
        path, _, query = target.partition("?")
        login = "Basic " + base64.b64encode(f"user:{PASSWORD}".encode()).decode()
        if (query, headers.get("Authorization")) != (f"apikey={API_KEY}", login):
            return 401, "no key"
        with self._lock:
            self.requests += 1
            is_limited = self.limit_every and self.requests % self.limit_every == 0
            self.limited += bool(is_limited)
        if is_limited and self.limited % 2:
            return 429, "slow down"
        if is_limited:
            return 200, [_error(call, -32000, f"rate limit exceeded for {API_KEY}") for call in body]
        return 200, [self._refusal(call) or self._forward(path, call) for call in body]

    def _refusal(self, call):
        method, parameters = call["method"], call["params"]
        self.calls.append((method, parameters))
        blocks = parameters[BLOCK_ARGUMENT[method] :][:1] if method in BLOCK_ARGUMENT else []
        numbers = [int(block, 16) for block in blocks if block.startswith("0x") and block != "0x0"]
        if method == "eth_getLogs":
            numbers = [int(parameters[0][end], 16) for end in ("fromBlock", "toBlock")]
            if numbers[1] - numbers[0] >= self.log_blocks_max:
                return _error(call, -32600, f"you can search up to a {self.log_blocks_max} block range")
        return _error(call, 4444, "pruned history unavailable") if numbers and numbers[0] < self.first_block else None

    def _forward(self, path, call):
        def forward():
            with closing(http.client.HTTPConnection(self.target.netloc, timeout=HANG_TIMEOUT_SECONDS)) as connection:
                connection.request("POST", path, json.dumps(call), {"Content-Type": "application/json"})
                return json.loads(connection.getresponse().read())

        if call["method"] != "eth_sendRawTransaction":
            return forward()
        with self._lock:
            around, self.around_send = self.around_send, None
        return around(forward) if around else forward()


def _error(call, code, message):
    return {"jsonrpc": "2.0", "id": call["id"], "error": {"code": code, "message": message}}


@contextmanager
def serving(answer, tls=None):
    """Serve `answer(target, headers, JSON) -> (status, JSON, *headers)` on a free port, and yield the port."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

        def handle(self):
            with suppress(OSError):  # tests kill clients
                super().handle()

        def do_POST(self):
            status, result, *headers = answer(self.path, self.headers, json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            content = json.dumps(result).encode()
            self.send_response(status)
            for header in (("Content-Length", str(len(content))), *headers):
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(content)

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if tls is not None:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


@contextmanager
def providing(target):
    """Run a `Provider` for the node at the URL `target`."""
    provider = Provider(target)
    with serving(provider.answer) as port:
        provider.url = f"http://user:open%2Fsesame@127.0.0.1:{port}/?apikey={API_KEY}"
        yield provider
