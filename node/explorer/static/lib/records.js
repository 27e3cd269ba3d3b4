// Requests the records of the verified contracts that the current view shows (docs/guide/explorer.md#verified-contracts).
//
// A record is requested by the hash of the code, so it describes no other code, even at an address whose code has changed.
// The cache lasts for one view. Its entries are checked again in turn, because records are added, replaced and removed at any time.

import { codeHashOf } from "./catalog.js";
import { Unreachable } from "./rpc.js";
import { verifiedAbi } from "./verified_abi.js";
import { briefly } from "./waiting.js";

const CODES_MAX = 64;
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

  /** Return the verified ABI of a code, null if there is none, or undefined if that is not known yet. */
  async abiOf(shard, code) {
    if (!this.isEnabled) return null;
    const codeHash = codeHashOf(code);
    const entry = this.#entries.get(codeHash) ?? this.#add(shard, codeHash);
    if (!entry) return undefined;
    entry.usedAt = Date.now();
    await entry.ready;
    entry.isShown = true;
    return entry.abi;
  }

  /** Return a record's entry of `getsourcecode`. */
  async sourcesOf(shard, codeHash) {
    const body = await this.#request(shard, "getsourcecode", codeHash);
    if (!body.contract) throw new Unreachable("The record has been removed, so verify the contract again.");
    return body.result[0];
  }

  /** Start to request the stalest records again. */
  recheck() {
    const due = [...this.#entries.values()].filter(({ dueAt }) => dueAt <= Date.now()).sort((a, b) => a.dueAt - b.dueAt);
    for (const entry of due.slice(0, REQUESTS_AT_ONCE)) this.#enqueue(entry);
  }

  #add(shard, codeHash) {
    if (this.#entries.size >= CODES_MAX) {
      const idle = [...this.#entries.values()].find(({ usedAt }) => Date.now() - usedAt > IDLE_MS);
      if (!idle) return null;
      this.#entries.delete(idle.codeHash);
    }
    const entry = { shard, codeHash };
    this.#entries.set(codeHash, entry);
    entry.ready = briefly(this.#enqueue(entry));
    return entry;
  }

  #enqueue(entry) {
    entry.dueAt = Number.POSITIVE_INFINITY;
    this.#lanes.push(this.#lanes.shift().then(() => this.#load(entry)));
    return this.#lanes.at(-1);
  }

  async #load(entry) {
    const isCurrent = () => this.#entries.get(entry.codeHash) === entry;
    if (!isCurrent()) return;
    try {
      const body = await this.#request(entry.shard, "getabi", entry.codeHash);
      const known = entry.abi;
      if (!body.contract) entry.abi = null;
      else if (known?.text !== body.result || known.name !== body.contract.name || known.match !== body.contract.match)
        entry.abi = verifiedAbi(body);
      if (entry.isShown && isCurrent() && entry.abi?.id !== known?.id) this.version += 1;
    } catch {
      // The last result stays in use until the next check.
    }
    entry.dueAt = Date.now() + RECHECK_MS;
  }

  async #request(shard, action, codehash) {
    const url = `${this.apiUrl(shard)}?${new URLSearchParams({ module: "contract", action, codehash })}`;
    const body = await fetch(url, { cache: "no-store", signal: AbortSignal.timeout(TIMEOUT_MS) })
      .then((response) => response.json())
      .catch(() => null);
    if (body?.status === "1" || body?.result === NOT_VERIFIED) return body;
    throw new Unreachable("The node did not return the record. The page will try again.");
  }
}

export const records = new Records();
