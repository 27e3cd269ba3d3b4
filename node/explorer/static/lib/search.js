// Parses a search text, and looks it up on all chains.

import { chainWords } from "./parts.js";
import { addressError, withChecksum, withPrefix } from "./checksum.js";
import { contractsNamed } from "./deployments.js";
import { int, visible } from "./format.js";
import { searchedText } from "./panels.js";
import { records } from "./records.js";
import { isTransient, Rpc } from "./rpc.js";
import { verifiedNamed } from "./verified_search.js";

const NUMBER = /^(?:#?\s*\d{1,15}|0x[0-9a-f]{1,12})$/i;
const NAMES_SHOWN_MAX = 3;
const QUERY_CHARACTERS_MAX = 80;
const NOTHING = "Nothing was found. A new transaction can take a moment to appear, and old data may have been pruned.";
const NAMED_BY_USERS = "Anybody can verify a contract under any name, so compare the address.";
const MORE_VERIFIED = "Not every verified contract could be checked, so enter more of the name, or search again.";
const UNPLACED = "A contract with this name was verified before the node recorded addresses. Verify the contract again, to make it searchable.";
const NO_SYMBOLS = "The search does not cover standard tokens, nor the names and symbols that tokens report. Enter the token's address, or open a holder's address to see its tokens.";
const INVALID = "This is not a valid search. Search for a contract's name, a block number or hash, a transaction hash, a message ID, or an address.";

/** Make the search form navigate to its results. */
export function watchSearch() {
  const form = document.getElementById("search"), field = document.getElementById("query");
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    const text = withPrefix([...field.value.trim().replace(/,/g, "")].slice(0, QUERY_CHARACTERS_MAX).join(""));
    if (!text) return field.focus();
    location.hash = addressError(text) === null ? `#/address/${text.toLowerCase()}` : `#/search/${encodeURIComponent(text)}`;
    field.value = "";
  });
  document.addEventListener("keydown", (event) => {
    if (event.key !== "/" || event.ctrlKey || event.metaKey || /^(?:INPUT|TEXTAREA|SELECT)$/.test(document.activeElement?.tagName)) return;
    event.preventDefault();
    field.focus();
  });
}

/**
 * Return the `matches` of a text, each with a route, a name and perhaps a detail. A `note` explains an empty or incomplete result.
 * If the result `mayChange`, the search should be repeated.
 */
export async function find(app, query) {
  const text = withPrefix(query);
  const listed = (matches) => ({ matches, note: !matches.length && NOTHING, mayChange: !matches.length });
  if (/^0x[0-9a-f]{40}$/i.test(text)) return { matches: addressError(text) ? [] : [{ route: `/address/${text.toLowerCase()}`, name: "Address" }], note: addressError(text) };
  if (NUMBER.test(text)) return listed(byNumber(app, Number(text.replace(/^#\s*/, ""))));
  if (/^0x[0-9a-f]{64}$/i.test(text)) {
    const { matches, error } = await byHash(app, text.toLowerCase());
    return error && !matches.length ? { matches, note: failureNote(error), mayChange: true } : listed(matches);
  }
  // The search goes on after a call has failed, so it gets a client of its own that reports such calls.
  const errors = [];
  const found = await byName({ ...app, rpc: new Rpc(app.rpc.base, (error) => errors.push(error)) }, text);
  const error = errors.find(isTransient);
  return error ? { matches: found.matches, note: [found.matches.length > 0 && found.note, failureNote(error)].filter(Boolean).join(" "), mayChange: true } : found;
}

const failureNote = (error) => `Not every chain could be searched, so the page will try again: ${visible(error.message)}`;

/** List verified contracts after the known ones. They always come with a note, so that a stranger's contract never opens by itself. */
async function byName(app, text) {
  const known = await contractsNamed(app, text), listed = listKnown(known, text);
  // A system contract's name is reserved.
  if (known.contracts.some(({ name, shards }) => !shards.length && name.toLowerCase() === text.toLowerCase())) return listed;
  const { contracts, isComplete, hasFailed, hasUnplaced } = await verifiedNamed(app, text);
  const more = contracts.filter((one) => !known.contracts.some(({ address, shards }) => address === one.address && shards.includes(one.shard)))
    .map(({ address, name, shard }) => ({ route: `/contract/${address}/${shard}`, name: visible(name), detail: `${withChecksum(address)} on shard ${shard}` }));
  const notes = [more.length > 0 && NAMED_BY_USERS, !isComplete && MORE_VERIFIED, hasUnplaced && UNPLACED].filter(Boolean);
  return notes.length ? { matches: [...listed.matches, ...more], note: [...notes, !known.isComplete && listed.note].filter(Boolean).join(" "), mayChange: hasFailed } : listed;
}

function listKnown({ names, contracts, isComplete, ranges }, text) {
  const matches = contracts.map(({ address, name, shards, isProxy, hasFunctions }) => ({
    route: hasFunctions ? `/contract/${address}${shards.length ? `/${shards[0]}` : ""}` : `/address/${address}`, name: isProxy ? `Proxy of ${name}` : name,
    detail: `${withChecksum(address)} on ${shards.length ? `${shards.length > 1 ? "shards" : "shard"} ${shards.join(", ")}` : "every shard"}` }));
  if (!isComplete) return { matches, note: `Not every contract could be checked, and anyone can deploy the same code. Check the address, or search by address instead. ${searchedText(ranges)}`.trim() };
  if (matches.length) return { matches };
  if (names.length) return { matches, note: `No deployed code matches the current build of ${names.slice(0, NAMES_SHOWN_MAX).join(" or ")}, so deploy it first. ${NO_SYMBOLS}` };
  if (!/^[a-z_$][\w$]*$/i.test(text)) return { matches, note: `${INVALID} ${NO_SYMBOLS}` };
  const remedy = `${records.compilers.length ? "verify it, " : ""}build the project, or pass its artifact with --abi PATH`;
  return { matches, note: `No built or verified contract has this name. ${NO_SYMBOLS} To find a contract by its name in the source code, ${remedy}.` };
}

function byNumber({ network }, number) {
  // The heads are those of the last successful poll.
  if (network.error) throw network.error;
  const { status } = network;
  const found = status.shards.filter((entry) => number <= network.head(int(entry.shard))).map((entry) => ({
    route: `/shard/${int(entry.shard)}/block/${number}`, name: `Block ${number} of shard ${int(entry.shard)}` }));
  if (number <= int(status.beacon.head.number)) found.push({ route: `/beacon/block/${number}`, name: `Block ${number} of the beacon chain` });
  return found;
}

/** Return the `matches` of a hash, and the `error` of a lookup that failed. */
async function byHash({ network, rpc }, hash) {
  let error = null;
  const failed = (cause) => {
    error = cause;
    return [];
  };
  const ifFound = (promise, entry) => promise.then((result) => (result ? [entry] : []), failed);
  const shards = [...Array(network.shardCount).keys()];
  const transactionOn = async (shard) => await rpc.shard(shard, "eth_getTransactionByHash", hash) ?? rpc.shard(shard, "shard_getDroppedTransaction", hash);
  const found = await Promise.all([
    ...shards.map((shard) => ifFound(transactionOn(shard), { route: `/shard/${shard}/tx/${hash}`, name: `Transaction on shard ${shard}` })),
    ...shards.map((shard) => ifFound(rpc.shard(shard, "eth_getBlockByHash", hash, false), { route: `/shard/${shard}/block/${hash}`, name: `Block of shard ${shard}` })),
    rpc.beacon("shard_getCrossShardTransaction", hash).then((progress) => (progress ?.receipts ?? []).map((one) => ({ route: `/message/${one.id}`, name: `Message from shard ${int(one.source)} to ${chainWords(int(one.destination))}` })), failed),
    ifFound(rpc.beacon("beacon_getBlock", hash), { route: `/beacon/block/${hash}`, name: "Block of the beacon chain" })]);
  // The page of a message links to its delivery, which has the same hash. The page of a transaction lists its messages.
  const matches = found.flat(), own = matches.filter(({ route }) => route.endsWith(hash));
  const message = own.find(({ route }) => route.startsWith("/message/"));
  return { matches: message ? [message] : own.length ? own : matches, error };
}
