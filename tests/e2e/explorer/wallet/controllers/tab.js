// Connects the wallet to a tab over the DevTools protocol. The explorer's content security policy would block HTTP from the page.
// Chromium removes the binding and the script when this connection closes.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { outcomeOf } from "./rpc.js";

const PROVIDER = readFileSync(new URL("provider.js", import.meta.url), "utf8");

export class Tab {
  #socket;
  #pending = new Map();
  #nextId = 1;

  /** Install the provider in the tab's current page and in all later ones. `serve` gets each request and the page's origin. */
  async attach(url, serve) {
    this.#socket = new WebSocket(url);
    this.#socket.addEventListener("close", () => process.exit());
    this.#socket.addEventListener("message", ({ data }) => {
      const { id, method, params, error } = JSON.parse(data);
      if (method === "Runtime.bindingCalled") this.#respond(params, serve);
      this.#pending.get(id)?.(error);
      this.#pending.delete(id);
    });
    await once(this.#socket, "open");
    await this.#require("Page.enable");
    await this.#require("Runtime.enable");
    await this.#require("Runtime.addBinding", { name: "sendToWallet" });
    await this.#require("Page.addScriptToEvaluateOnNewDocument", { source: PROVIDER, runImmediately: true });
  }

  /** Send an event of EIP-1193 to the current page. */
  emit(event, result) {
    this.#deliver({ event, result });
  }

  async #respond({ payload, executionContextId }, serve) {
    const { id, origin, ...request } = JSON.parse(payload);
    const outcome = await outcomeOf(() => serve(request, origin));
    this.#deliver({ id, ...outcome }, executionContextId);
  }

  /** Pass a message to the provider. It is lost if the tab has left the page. The microtask makes a listener's exception an uncaught one. */
  #deliver(message, contextId) {
    this.#send("Runtime.evaluate", {
      expression: `queueMicrotask(() => window.receiveFromWallet?.(${JSON.stringify(message)}))`,
      contextId,
    });
  }

  async #require(method, params) {
    const error = await this.#send(method, params);
    if (error) throw new Error(`${method}: ${error.message}`);
  }

  /** Send a command, and return its error if it has one. */
  #send(method, params) {
    const id = this.#nextId++;
    this.#socket.send(JSON.stringify({ id, method, params }));
    return new Promise((resolve) => this.#pending.set(id, resolve));
  }
}
