// Requests the records of the verified contracts that the current view shows (docs/reference/abis.md#verified-abis).
//
// A record is requested by the hash of the code, so it describes no other code, even at an address whose code has changed.
// Only if the code has one, a second request adds the address, because contracts with equal code can have different sources.
// The cache lasts for one view. Its entries are checked again in turn, because records are added, replaced and removed at any time.

import { codeHashOf } from "./catalog.js";
import { Unreachable } from "./rpc.js";
import { verifiedAbi } from "./verified_abi.js";
import { briefly } from "./waiting.js";

/** The cache holds this many codes, and as many addresses. */
const ENTRIES_MAX = 64;
/** A browser opens only six connections to a host, and the polls need some. */
const REQUESTS_AT_ONCE = 2;
const RECHECK_MS = 5000;
/** A full cache evicts only an entry that was unused for this long. So one long list cannot cause unlimited requests. */
const IDLE_MS = 60_000;
const TIMEOUT_MS = 60_000;
const NOT_VERIFIED = "Contract source code not verified";

class Records {
  #entries = new Map();
  #lanes = Array(REQUESTS_AT_ONCE).fill(Promise.resolve());
  #base = "";
  isEnabled = false;
  /** The versions with which the node verifies contracts. */
  compilers = [];
  /** Counts the changes of records that a view has used. */
  version = 0;

  /** Take the URL below which the endpoints are, and the field `verification` of `config.json`. */
  configure(base, verification) {
    this.#base = base;
    this.isEnabled = Boolean(verification);
    this.compilers = verification?.compilers ?? [];
  }

  apiUrl(shard) {
    return `${this.#base}/shard/${shard}/api`;
  }

  clear() {
    this.#entries.clear();
  }

  /**
   * Return the verified ABI that an address shows for a code, null if there is none, or undefined if that is not known yet.
   * While the address's own result is missing, return the code's main record, marked as borrowed.
   */
  async abiOf(shard, code, address) {
    if (!this.isEnabled) return null;
    const codeHash = codeHashOf(code);
    const main = await this.#cached(codeHash, { shard, codeHash });
    if (!main || !address) return main;
    const own = await this.#cached(`${codeHash} ${shard} ${address}`, { shard, codeHash, address });
    return own === undefined ? { ...main, id: `${main.id} borrowed`, isBorrowed: true } : own;
  }

  /** Return the field `contract` of the record that an address shows for a code, or undefined. This bypasses the cache. */
  async summaryOf(shard, codeHash, address) {
    return (await this.#record("getabi", { shard, codeHash, address })).contract;
  }

  /** Return the response to a search for a part of a name. */
  search(name) {
    return this.#request(0, { action: "searchcontracts", name });
  }

  /** Return the entry of `getsourcecode` for a result of `abiOf`. */
  async sourcesOf({ requested }) {
    const body = await this.#record("getsourcecode", requested);
    if (!body.contract) throw new Unreachable("The record has been removed, so verify the contract again.");
    return body.result[0];
  }

  /** Start to request the stalest records again. */
  recheck() {
    const due = [...this.#entries.values()].filter(({ dueAt }) => dueAt <= Date.now()).sort((a, b) => a.dueAt - b.dueAt);
    for (const entry of due.slice(0, REQUESTS_AT_ONCE)) this.#enqueue(entry);
  }

  async #cached(key, requested) {
    const entry = this.#entries.get(key) ?? this.#add(key, requested);
    if (!entry) return undefined;
    entry.usedAt = Date.now();
    await entry.ready;
    entry.isShown = true;
    return entry.abi;
  }

  #add(key, requested) {
    const alike = [...this.#entries.values()].filter((entry) => Boolean(entry.requested.address) === Boolean(requested.address));
    if (alike.length >= ENTRIES_MAX) {
      const idle = alike.find(({ usedAt }) => Date.now() - usedAt > IDLE_MS);
      if (!idle) return null;
      this.#entries.delete(idle.key);
    }
    const entry = { key, requested };
    this.#entries.set(key, entry);
    entry.ready = briefly(this.#enqueue(entry));
    return entry;
  }

  #enqueue(entry) {
    entry.dueAt = Number.POSITIVE_INFINITY;
    this.#lanes.push(this.#lanes.shift().then(() => this.#load(entry)));
    return this.#lanes.at(-1);
  }

  async #load(entry) {
    const isCurrent = () => this.#entries.get(entry.key) === entry;
    if (!isCurrent()) return;
    try {
      const body = await this.#record("getabi", entry.requested);
      const known = entry.abi;
      if (!body.contract) entry.abi = null;
      else if (known?.text !== body.result || known.summary !== JSON.stringify(body.contract))
        entry.abi = { ...verifiedAbi(body), summary: JSON.stringify(body.contract), requested: entry.requested };
      if (entry.isShown && isCurrent() && entry.abi?.id !== known?.id) this.version += 1;
    } catch {
      // The last result stays in use until the next check.
    }
    entry.dueAt = Date.now() + RECHECK_MS;
  }

  #record(action, { shard, codeHash, address }) {
    return this.#request(shard, { action, codehash: codeHash, ...(address && { address }) });
  }

  async #request(shard, parameters) {
    const url = `${this.apiUrl(shard)}?${new URLSearchParams({ module: "contract", ...parameters })}`;
    const body = await fetch(url, { cache: "no-store", signal: AbortSignal.timeout(TIMEOUT_MS) })
      .then((response) => response.json())
      .catch(() => null);
    if (body?.status === "1" || body?.result === NOT_VERIFIED) return body;
    throw new Unreachable("The node did not return the record. The page will try again.");
  }
}

export const records = new Records();
