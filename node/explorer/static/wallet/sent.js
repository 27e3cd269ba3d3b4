// The record of everything that this tab's forms have sent: transfers, calls of a contract, and requests to the faucet.
//
// An entry is stored before its request leaves, so neither a reload nor a lost response can hide a payment. It has the name of its
// `list`, its `shard` and `call`, and a `key` that is the same for requests that a user would regard as the same. Its `hash` is null
// until the response arrives. Without a response, the transaction is found among the sender's later nonces.

import { fateOf, isOvertaken, isSameCall } from "../lib/fate.js";
import { int } from "../lib/format.js";
import { tabStorage } from "../lib/storage.js";
import { MaybeSent, NotSent } from "./senders.js";

const STORAGE_KEY = "sent";
const ENTRIES_PER_LIST_MAX = 10;
const ENTRIES_MAX = 100;
const NONCES_PER_SEARCH_MAX = 16;
/** The same request within this time after a response may be a slow double click. */
const REPEAT_MS = 3000;

/** The entries of the page's network, newest first. */
let entries = null;
/** The entries whose request is running. Like the requests, this outlasts a view. */
const running = new Set();

/** A request was not sent, because it repeats an earlier one. The user may confirm it. */
export class Repeated extends NotSent {}

function allEntries({ config }) {
  if (entries) return entries;
  const stored = JSON.parse(tabStorage.get(STORAGE_KEY));
  entries = stored?.genesisRoot === config.genesisRoot ? stored.entries : [];
  return entries;
}

function save({ config }, changed = entries) {
  entries = changed;
  tabStorage.set(STORAGE_KEY, JSON.stringify({ genesisRoot: config.genesisRoot, entries }));
}

/** Return the entries of a list, newest first. */
export const entriesOf = (app, list) => allEntries(app).filter((entry) => entry.list === list);

export const isRunning = (entry) => running.has(entry);

const isSameRequest = (one, other) => one.list === other.list && one.key === other.key;

/** Throw `Repeated` unless the user can know what became of the last request that equals `request`. */
async function requireNoRepeat(app, request) {
  const last = allEntries(app).find((entry) => isSameRequest(entry, request));
  if (!last) return;
  const isRecent = Date.now() - last.sentAt < REPEAT_MS;
  // A node may never be able to tell, for example after pruning. The user must still be able to confirm.
  const fate = await followSent(app, last).catch(() => ({}));
  if (fate.dropped) return;
  if (!fate.receipt) throw new Repeated("Nothing was sent, because the same transaction is listed below, and may still run.");
  if (isOvertaken(fate)) return;
  if (isRecent || !last.wasAnswered) throw new Repeated("Nothing was sent, because you have already sent the same transaction.");
}

function add(app, entry) {
  const evicted = entriesOf(app, entry.list).slice(ENTRIES_PER_LIST_MAX - 1);
  save(app, [entry, ...entries.filter((other) => !evicted.includes(other))].slice(0, ENTRIES_MAX));
}

/**
 * Record `request`, which has the first four fields of an entry and any others, and run `send`, which returns the transaction's hash.
 * The entry stays if that succeeds or throws `MaybeSent`. Unless the request `isConfirmed`, throw `Repeated` for a repetition.
 */
export async function sendRecorded(app, request, send, isConfirmed) {
  if (!isConfirmed) await requireNoRepeat(app, request);
  const nextNonce = int(await app.rpc.shard(request.shard, "eth_getTransactionCount", request.call.from, "pending"));
  const entry = { ...request, hash: null, nextNonce, sentAt: Date.now() };
  const remove = (isUnwanted) => {
    entries = entries.filter((other) => !isUnwanted(other));
  };
  running.add(entry);
  add(app, entry);
  try {
    entry.hash = await send();
    entry.wasAnswered = true;
    // The faucet may resume an earlier request. After a revert of a development chain, the same transaction can be sent again.
    remove((other) => other !== entry && other.hash === entry.hash);
  } catch (error) {
    if (!(error instanceof MaybeSent)) remove((other) => other === entry);
    throw error;
  } finally {
    entry.sentAt = Date.now();
    running.delete(entry);
    save(app);
    app.network.pollSoon();
  }
}

const isListed = (hash) => entries.some((entry) => entry.hash === hash);

/** Look for an entry's call among its sender's transactions from `nextNonce` on. Set the entry's `hash` if it is there. */
async function search({ rpc }, entry) {
  const { shard, call, nextNonce } = entry;
  const end = int(await rpc.shard(shard, "eth_getTransactionCount", call.from, "pending"));
  const nonces = Array.from({ length: Math.min(end - nextNonce, NONCES_PER_SEARCH_MAX) }, (_, index) => nextNonce + index);
  const withNonce = (nonce) => rpc.shard(shard, "eth_getTransactionBySenderAndNonce", call.from, `0x${nonce.toString(16)}`);
  const transactions = await Promise.all(nonces.map(withNonce));
  // A match may belong to a request that is about to get its hash.
  if (entry.hash || [...running].some((other) => isSameRequest(other, entry))) return;
  entry.hash = transactions.find((one) => one && isSameCall(call, one) && !isListed(one.hash))?.hash ?? null;
  // A pooled transaction can still be replaced, so its nonce is read again.
  const firstUnmined = transactions.findIndex((one) => !one?.blockNumber);
  entry.nextNonce = nextNonce + (firstUnmined < 0 ? transactions.length : firstUnmined);
}

/** Return the result of `fateOf` for an entry. It is empty while the entry has no hash. */
export async function followSent(app, entry) {
  const before = JSON.stringify(entry);
  if (!entry.hash && !running.has(entry)) await search(app, entry);
  const fate = entry.hash ? await fateOf(app.rpc, entry) : {};
  // A dropped transaction that was sent again must not read as a second success.
  if (fate.replacement === "faster" && isListed(fate.hash)) fate.replacement = "other";
  entry.wasSeen ||= Boolean(fate.receipt ?? fate.pooled ?? fate.dropped);
  if (JSON.stringify(entry) !== before) save(app);
  return fate;
}

/** Drop an entry's hash, so that its call is looked for again. */
export function searchAgain(app, entry) {
  entry.hash = null;
  entry.nonce = undefined;
  save(app);
}
