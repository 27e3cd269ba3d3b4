// Detects that a constructor would leave ownership, roles or tokens with the deterministic deployer, which it sees as `msg.sender`.
// Also detects a constructor whose result depends on `tx.origin`.
// `shardnet deploy` makes the same checks, in shardnet/client/traces/stranded.py.
import { concat, keccak256, pad, toEventSelector, toHex } from "viem";
import { DEPLOYER } from "./system.js";

/** The number of storage slots, from 0, that are tried as the place of a mapping with the deployer as a key. */
const MAPPING_SLOTS_MAX = 512;
const DIGITS = DEPLOYER.slice(2).toLowerCase();
const WORD = BigInt(DEPLOYER);
const STRANGER = `0x${keccak256(toHex("shardnet.stranger")).slice(26)}`;
const EVENTS = new Map(
  [
    "OwnershipTransferred(address,address)",
    "OwnershipTransferStarted(address,address)",
    "RoleGranted(bytes32,address,address)",
    "RoleRevoked(bytes32,address,address)",
    "Transfer(address,address,uint256)",
    "TransferSingle(address,address,address,uint256,uint256)",
    "TransferBatch(address,address,address,uint256[],uint256[])",
  ].map((signature) => [toEventSelector(signature), signature.split("(")[0]]),
);

let mappingEntries;

/** Simulate a `call` of the deployer. Return a clause that says why the constructor is unsafe, or null. */
export async function findLoss(client, call) {
  const frame = await trace(client, call, "latest", { tracer: "callTracer", tracerConfig: { withLog: true } });
  if (frame.error) return null; // The deployment itself reports the constructor's error.
  const changed = await traceChanges(client, call, "latest");
  const stranded = findStranded(call, frame, changed);
  if (stranded) return `would ${stranded}, which is its msg.sender and which nobody controls`;
  if (!(await dependsOnOrigin(client, call, changed))) return null;
  return "depends on tx.origin, so whoever deploys it first on another shard could control it there";
}

function trace(client, ...params) {
  return client.request({ method: "debug_traceCall", params });
}

/** Simulate a `call`, and return the new state of the accounts that it changes. */
async function traceChanges(client, call, block, stateOverrides) {
  const { post } = await trace(client, call, block, { tracer: "prestateTracer", tracerConfig: { diffMode: true }, stateOverrides });
  return post;
}

/** Return whether a stranger could make the same `call`, and leave other code or storage than the `changed` accounts have. */
async function dependsOnOrigin(client, call, changed) {
  if (!(await differsForStranger(client, call, "latest", changed))) return false;
  // A new block may have arrived between the two traces, and the constructor may store the time.
  const block = await client.request({ method: "eth_blockNumber" });
  return differsForStranger(client, call, block, await traceChanges(client, call, block));
}

async function differsForStranger(client, call, block, changed) {
  const theirs = await traceChanges(client, { ...call, from: STRANGER }, block, { [STRANGER]: { balance: call.value } });
  // Only a successful deployment changes the deployer's nonce.
  return `0x${DIGITS}` in theirs && contentsOf(theirs) !== contentsOf(changed);
}

/** Return the code and storage of changed accounts as text, without their nonces and balances. Nodes sort accounts and slots. */
function contentsOf(changed) {
  const accounts = Object.entries(changed).filter(([, { code, storage }]) => code || storage);
  return JSON.stringify(accounts.map(([address, { code, storage }]) => [address, code, storage]));
}

/** Return a clause that says what a `call` with this call tree and these `changed` accounts leaves with the deployer, or null. */
function findStranded(call, frame, changed) {
  const holdings = { owned: new Set(), offered: new Set(), roles: new Set(), tokens: new Map() };
  for (const log of logsOf(frame)) apply(holdings, log);
  const held = [];
  if ([...holdings.owned].some((contract) => !holdings.offered.has(contract))) held.push("ownership");
  if (holdings.roles.size) held.push("roles");
  if ([...holdings.tokens.values()].some((amount) => amount > 0n)) held.push("tokens");
  if (held.length) return `give ${new Intl.ListFormat("en-GB").format(held)} to the deployer contract ${DEPLOYER}`;
  if (call.data.toLowerCase().includes(DIGITS)) return null; // The contract names the deployer on purpose.
  const isStored = Object.entries(changed).some(([address, account]) => !holdings.offered.has(address) && storesDeployer(account));
  return isStored ? `store the address of the deployer contract ${DEPLOYER}` : null;
}

/** Yield the logs of a call tree in the order of their emission. A log's position is the number of calls that come before it. */
function* logsOf({ calls = [], logs = [] }) {
  let done = 0;
  for (const log of logs) {
    while (done < Number(log.position)) yield* logsOf(calls[done++]);
    yield log;
  }
  while (done < calls.length) yield* logsOf(calls[done++]);
}

/** Update the deployer's holdings with one log. */
function apply({ owned, offered, roles, tokens }, { address, topics, data }) {
  const contract = address.toLowerCase();
  const words = (
    concat([...topics, data])
      .slice(66)
      .match(/.{64}/g) ?? []
  ).map((digits) => BigInt(`0x${digits}`));
  const include = (set, member, isIncluded) => (isIncluded ? set.add(member) : set.delete(member));
  const move = (from, to, amount = 0n) => {
    if (to === WORD) tokens.set(contract, (tokens.get(contract) ?? 0n) + amount);
    if (from === WORD) tokens.set(contract, (tokens.get(contract) ?? 0n) - amount);
  };
  const name = EVENTS.get(topics[0]);
  switch (name) {
    case "OwnershipTransferred":
      offered.delete(contract);
      include(owned, contract, words[1] === WORD);
      break;
    case "OwnershipTransferStarted":
      include(offered, contract, words[1] && words[1] !== WORD);
      break;
    case "RoleGranted":
    case "RoleRevoked":
      if (words[1] === WORD) include(roles, `${contract} ${words[0]}`, name === "RoleGranted");
      break;
    case "Transfer":
      // ERC-721 has a token's id in a fourth topic.
      move(words[0], words[1], topics.length === 4 ? 1n : words[2]);
      break;
    case "TransferSingle":
      move(words[1], words[2], words[4]);
      break;
    case "TransferBatch": {
      // Two arrays of one length follow, each after that length: the ids, and the amounts.
      const arrays = words.slice(5);
      for (const amount of arrays.slice(arrays.length / 2 + 1)) move(words[1], words[2], amount);
    }
  }
}

/** Return whether a changed account has the deployer in an immutable, in a storage word or as the key of a mapping. */
function storesDeployer({ code = "0x", storage = {} }) {
  // Solidity hashes the key first, and Vyper the mapping's slot.
  mappingEntries ??= new Set(
    Array.from({ length: MAPPING_SLOTS_MAX }, (_, slot) => toHex(slot, { size: 32 })).flatMap((slot) => [
      keccak256(concat([pad(DEPLOYER), slot])),
      keccak256(concat([slot, pad(DEPLOYER)])),
    ]),
  );
  return (
    [code, ...Object.values(storage)].some((content) => content.includes(DIGITS)) ||
    Object.keys(storage).some((slot) => mappingEntries.has(slot))
  );
}
