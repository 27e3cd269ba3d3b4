"""A headless Chromium driven over its DevTools protocol. Its log messages and requests are recorded."""

from __future__ import annotations

import base64
import itertools
import json
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from websockets.exceptions import ConnectionClosed
from websockets.sync.client import ClientConnection, connect

from tests.e2e.background import background
from tests.e2e.watching import require_all_running, wait_for
from tests.needs import need_program
from tests.waiting import HANG_TIMEOUT_SECONDS

_POLL_SECONDS = 0.05
_FLAGS = (
    "--headless",
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--disable-dev-shm-usage",
    "--disable-extensions",
    "--hide-scrollbars",
    "--remote-debugging-port=0",
)
_RECORD_ROUTES = """window.routes = [location.href];
addEventListener('DOMContentLoaded', () => routes.push(location.href)); // The explorer rewrites a standard link as it starts.
addEventListener('hashchange', (event) => routes.push(event.newURL));"""
_IS_VIEW_CURRENT = "window.routes?.at(-1) === location.href && !document.querySelector('main[aria-busy]')"
"""False after the hash has changed, for as long as the explorer still shows the previous view."""


def chromium() -> str:
    names = ("chromium", "chromium-browser", "google-chrome", "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome")
    return need_program(names, "chromium", "brew install --cask google-chrome")


class Page:
    """One tab."""

    def __init__(self, connection: ClientConnection) -> None:
        self._connection = connection
        self._ids = itertools.count(1)
        self._session: str | None = None
        self.problems: list[str] = []
        """Console errors and warnings, and uncaught exceptions."""
        self.requests: list[str] = []
        self.sockets: list[str] = []
        """Addresses of the WebSocket connections that were opened."""
        self.heads = 0
        """The number of notifications received over those connections."""
        target = self.send("Target.createTarget", url="about:blank")["targetId"]
        self.devtools_url = f"ws://127.0.0.1:{connection.remote_address[1]}/devtools/page/{target}"
        """The address at which another DevTools client can attach to this tab."""
        self._session = self.send("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.send(f"{domain}.enable")
        self.before_each_page(_RECORD_ROUTES)

    def send(self, method: str, **parameters: Any) -> Any:
        """Send a command and return its result, processing any events that arrive first."""
        number = next(self._ids)
        message: dict[str, Any] = {"id": number, "method": method, "params": parameters}
        if self._session is not None:
            message["sessionId"] = self._session
        self._connection.send(json.dumps(message))
        while True:
            answer = json.loads(self._connection.recv(HANG_TIMEOUT_SECONDS))
            if answer.get("id") == number:
                assert "error" not in answer, f"{method}: {answer['error']}"
                return answer["result"]
            self._take(answer)

    def _take(self, event: dict[str, Any]) -> None:
        method, told = event.get("method"), event.get("params", {})
        if method == "Runtime.consoleAPICalled" and told["type"] in ("error", "warning", "assert"):
            self.problems.append(f"{told['type']}: {[part.get('value', part.get('description')) for part in told['args']]}")
        elif method == "Runtime.exceptionThrown":
            details = told["exceptionDetails"]
            self.problems.append(details.get("exception", {}).get("description", details["text"]))
        elif method == "Log.entryAdded" and told["entry"]["level"] in ("error", "warning"):
            self.problems.append(f"{told['entry']['text']} {told['entry'].get('url', '')}")
        elif method == "Network.webSocketCreated":
            self.sockets.append(told["url"])
            self.requests.append(told["url"])
        elif method == "Network.webSocketFrameReceived" and "eth_subscription" in told["response"]["payloadData"]:
            self.heads += 1
        elif method == "Network.requestWillBeSent":
            self.requests.append(told["request"]["url"])

    def evaluate(self, script: str) -> Any:
        """Evaluate an expression, await it and return its value."""
        given = self.send("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True, userGesture=True)
        assert "exceptionDetails" not in given, given["exceptionDetails"].get("exception", given["exceptionDetails"])
        return given["result"].get("value")

    def wait(self, script: str, seconds: float = HANG_TIMEOUT_SECONDS) -> Any:
        """Poll an expression until it is truthy, and return its value."""
        deadline = time.monotonic() + seconds
        while not (value := self.evaluate(script)):
            require_all_running()
            assert time.monotonic() < deadline, f"not within {seconds:g} s: {script}\n{self.text()[:2000]}\n{self.problems}"
            time.sleep(_POLL_SECONDS)
        return value

    def before_each_page(self, script: str) -> None:
        """Run a script in every page opened from now on, before the page's own scripts."""
        self.send("Page.addScriptToEvaluateOnNewDocument", source=script)

    def open(self, url: str) -> None:
        """Navigate to a URL. If only the hash changes, the page is not reloaded: wait until the new view replaces the old one."""
        self.evaluate("window.routes = [location.href]")
        if "loaderId" not in self.send("Page.navigate", url=url):
            self.wait(f"routes.includes(new URL({json.dumps(url)}).href) && {_IS_VIEW_CURRENT}")

    def reload(self) -> None:
        self.send("Page.reload")

    def text(self) -> str:
        """Return the visible text of the page's main element."""
        return str(self.evaluate("document.querySelector('main')?.innerText ?? ''"))

    def wait_text(self, *texts: str, seconds: float = HANG_TIMEOUT_SECONDS) -> None:
        """Wait until the current view contains all of `texts`."""
        has_texts = f"{json.dumps(texts)}.every((text) => (document.querySelector('main')?.innerText ?? '').includes(text))"
        self.wait(f"{_IS_VIEW_CURRENT} && {has_texts}", seconds)

    def click(self, selector: str, text: str = "") -> None:
        """Wait for the first element that matches and contains `text`, and click it."""
        found = f"[...document.querySelectorAll({json.dumps(selector)})].find((one) => one.textContent.includes({json.dumps(text)}))"
        self.wait(f"(() => {{ const one = {_IS_VIEW_CURRENT} && {found}; if (one) one.click(); return Boolean(one); }})()")

    def fill(self, selector: str, text: str) -> None:
        """Type text into a field."""
        self.wait(f"{_IS_VIEW_CURRENT} && Boolean(document.querySelector({json.dumps(selector)}))")
        self.evaluate(f"document.querySelector({json.dumps(selector)}).focus(), document.querySelector({json.dumps(selector)}).value = ''")
        self.send("Input.insertText", text=text)

    def press(self, key: str, code: int, text: str = "") -> None:
        for kind in ("keyDown", "keyUp"):
            extra = {"text": text} if text and kind == "keyDown" else {}
            self.send("Input.dispatchKeyEvent", type=kind, key=key, code=key, windowsVirtualKeyCode=code, **extra)

    def resize(self, width: int, height: int, *, is_phone: bool = False, scale: float = 1) -> None:
        self.send("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=scale, mobile=is_phone)

    def prefer(self, scheme: str) -> None:
        """Set the preferred colour scheme to `light` or `dark`."""
        self.send("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def picture(self, path: Path, quality: int | None = None) -> None:
        """Save a screenshot as PNG, or as JPEG if `quality` is given."""
        form: dict[str, Any] = {"format": "png"} if quality is None else {"format": "jpeg", "quality": quality}
        path.write_bytes(base64.b64decode(self.send("Page.captureScreenshot", **form)["data"]))


@contextmanager
def browsing(folder: Path, routes: Mapping[str, int] | None = None) -> Iterator[Page]:
    """Yield a page in a browser with a fresh profile, and stop the browser afterwards.

    `routes` leads addresses of the form HOST:PORT to ports of 127.0.0.1. The browser reaches no other host than its own.
    """
    profile = folder / "profile"
    rules = [f"MAP {address} 127.0.0.1:{port}" for address, port in (routes or {}).items()]
    rules += ["MAP localhost 127.0.0.1", "MAP * ~NOTFOUND", "EXCLUDE 127.0.0.1"]
    flags = [*_FLAGS, f"--host-resolver-rules={', '.join(rules)}"]
    with background("chromium", [chromium(), *flags, f"--user-data-dir={profile}", "about:blank"]) as browser:
        address = wait_for("DevTools port of chromium", lambda: _address(profile))
        # Events are read only during a command. Pings would time out behind the unread ones while a test does something else.
        with connect(address, max_size=None, open_timeout=HANG_TIMEOUT_SECONDS, ping_interval=None) as connection:
            yield Page(connection)
            browser.expect_exit()
            connection.send(json.dumps({"id": 0, "method": "Browser.close"}))
            with_rest(connection)


def with_rest(connection: ClientConnection) -> None:
    """Read until the browser closes the connection."""
    try:
        while True:
            connection.recv(HANG_TIMEOUT_SECONDS)
    except ConnectionClosed:
        return


def _address(profile: Path) -> str | None:
    """Return the browser's WebSocket URL, or None if it has not written its DevTools port yet."""
    port_file = profile / "DevToolsActivePort"
    lines = port_file.read_text().split() if port_file.exists() else []
    return f"ws://127.0.0.1:{lines[0]}{lines[1]}" if len(lines) >= 2 else None
