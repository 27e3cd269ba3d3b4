"""Wallets that only share an account and record their requests. They can announce themselves at any time."""

from __future__ import annotations

import json

from tests.e2e.explorer.browser import Page

_ANNOUNCE = """(({ name, account, isConnected }) => {
  const listeners = [];
  const request = async ({ method, params }) => {
    (window.requests ??= []).push([name, method]);
    isConnected ||= method === 'eth_requestAccounts';
    if (window.answers && method in answers) return answers[method](...(Array.isArray(params) ? params : [params]));
    return method.endsWith('ccounts') ? (isConnected ? [account] : []) : null;
  };
  const on = (event, listener) => event === 'accountsChanged' && listeners.push(listener);
  window.shareAccounts = (accounts) => listeners.forEach((listener) => listener(accounts));
  const detail = { info: { uuid: crypto.randomUUID(), name }, provider: { request, on } };
  dispatchEvent(new CustomEvent('eip6963:announceProvider', { detail }));
})"""


def announce(page: Page, name: str, account: str, *, is_connected: bool = False) -> None:
    """Announce a wallet to the open page.

    The page's `shareAccounts` then sends this wallet's event `accountsChanged`. The page's `answers` may map further methods to functions.
    """
    page.evaluate(f"{_ANNOUNCE}({json.dumps({'name': name, 'account': account, 'isConnected': is_connected})})")


def requests_of(page: Page) -> list[list[str]]:
    """Return the wallet's name and the method of each request so far."""
    return list(page.evaluate("window.requests ?? []"))
