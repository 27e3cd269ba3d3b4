"""Makes chosen requests of a page fail, and compares what the page then says with what it says when the node is healthy."""

import json
import re
from collections import Counter

from tests.e2e.explorer.browser import Page

BUSY = {"code": -32005, "message": "busy: OUTAGE"}
NO_PEER = {"code": -32000, "message": "shard 1 is not hosted by this node: OUTAGE"}
TIMEOUT = {"code": -32002, "message": "batch too slow: OUTAGE"}
LOST = None
"""The request gets no response."""

Error = dict[str, object] | None

_NODE = """
  const plain = fetch, now = Date.now, wait = setTimeout;
  const node = window.node = { requests: new Set(), running: 0, polls: 0, skipped: 0, fault: FAULT };
  // The pause between polls lasts only until the page is idle.
  const whenIdle = (run) => wait(() => (node.running ? whenIdle(run) : (node.onIdle?.(), run())), 10);
  window.setTimeout = (run, ms) => (ms >= 1000 && ms % 1000 === 0 ? whenIdle(run) : wait(run, ms));
  // The page's clock is an hour ahead, so that TPS does not change during a test.
  Date.now = () => now() + 3_600_000 + node.skipped;
  const fails = (name) => (node.requests.add(name), Boolean(node.fault) && new RegExp(node.fault.pattern).test(name));
  const respond = async (url, options) => {
    const { pathname, searchParams } = new URL(url, location.href);
    if (!options?.body) {
      if (url !== 'config.json' && fails(`GET ${searchParams.get('action') ?? url}`)) throw new TypeError('Failed to fetch');
      const response = await plain(url, options);
      return new Response(await response.text(), response);
    }
    const batch = JSON.parse(options.body), failing = batch.map(({ method }) => fails(`${pathname} ${method}`)), error = node.fault?.error;
    if (batch.some(({ method }) => method === 'shard_getNetwork')) node.polls += 1;
    const replies = (await (await plain(url, options)).json()).filter(({ id }) => error || !failing[id]);
    return { json: async () => replies.map((reply) => (failing[reply.id] ? { id: reply.id, error } : reply)) };
  };
  window.fetch = (url, options) => (node.running += 1, respond(url, options).finally(() => { node.running -= 1; }));
  /** Return the texts of the page, each with the label of its cell. A report of a failure counts as one text. */
  const texts = () => {
    const walker = document.createTreeWalker(document.querySelector('main'), NodeFilter.SHOW_TEXT), found = [];
    while (walker.nextNode()) {
      const { parentElement: parent, data } = walker.currentNode;
      const label = parent.closest('td')?.dataset.name ?? parent.closest('dd')?.previousElementSibling?.textContent ?? '';
      const text = parent.closest('[role=alert]') ? 'OUTAGE' : `${label}|${data.trim()}`;
      if (/[\\w\\u2013]/.test(data) && !parent.closest('time, .weave')) found.push(text);
    }
    return found;
  };
  /** Wait until two polls in a row have left the page as it was. */
  node.settled = async () => {
    for (let last = null, since = 0; ; ) {
      await new Promise((go) => { node.onIdle = go; });
      if (document.querySelector('main[aria-busy]')) continue;
      const shown = JSON.stringify(texts());
      if (shown !== last) [last, since] = [shown, node.polls];
      if (node.polls > since + 1) return JSON.parse(shown);
    }
  };
"""


def load(page: Page, url: str, pattern: str | None = None, error: Error = LOST) -> Counter[str]:
    """Open a URL in a new document in which the requests that match `pattern` fail. Return the page's texts once they have settled.

    Requests have names such as `/shard/0 eth_call` and `GET abis.json`.
    """
    page.open("about:blank")
    page.wait("location.href === 'about:blank'")
    source = "{" + _NODE.replace("FAULT", json.dumps(pattern and {"pattern": pattern, "error": error})) + "}"
    script = page.send("Page.addScriptToEvaluateOnNewDocument", source=source)
    page.open(url)
    page.wait("window.node?.polls > 0")
    page.send("Page.removeScriptToEvaluateOnNewDocument", **script)
    return settled(page)


def settled(page: Page) -> Counter[str]:
    return Counter(page.evaluate("node.settled()"))


def fail(page: Page, pattern: str, error: Error = LOST) -> Counter[str]:
    """Make further requests of the open page fail, and return its texts."""
    page.evaluate(f"node.fault = {json.dumps({'pattern': pattern, 'error': error})}")
    return settled(page)


def recover(page: Page) -> Counter[str]:
    """End the fault, skip the page's pauses between retries, and return its texts."""
    page.evaluate("node.fault = null")
    settled(page)
    page.evaluate("node.skipped += 60_000")
    return settled(page)


def methods_of(page: Page) -> set[str]:
    """Return the methods and files that the open page has requested."""
    return {name.split()[1] for name in page.evaluate("[...node.requests]")}


_ADMISSION = re.compile(
    r"OUTAGE|no response|unavailable|could not be|Cannot reach|Not all messages checked"
    r"|Not available|not yet reported|^Transferred\|Unknown$"
)
_NEUTRAL = re.compile(r"^\|(Searched blocks|The node rejected|The blocks that could be read|(Search|Address|On all shards)$)|\|\u2013$")
"""Headings and remarks that claim nothing about the missing data."""


def wrong_texts(healthy: Counter[str], shown: Counter[str], also_true: str | None = None) -> list[str]:
    """Return the texts that claim something which the healthy page does not. If texts are missing without notice, return those.

    `also_true` matches texts that the healthy page has no room or no need for.
    """
    added = [text for text in shown - healthy if not (also_true and re.search(also_true, text))]
    if not any(_ADMISSION.search(text) for text in added):
        return [*added, *(f"missing: {text}" for text in healthy - shown)]
    return [text for text in added if not _ADMISSION.search(text) and not _NEUTRAL.search(text)]
