// A contract's creator and its creation transaction, on the address page and the contract page.

import { aliasPill, DEPLOYER, isDeliveredCall } from "../lib/contracts.js";
import { h, link, slot } from "../lib/dom.js";
import { visible } from "../lib/format.js";
import { guarded } from "../lib/panels.js";
import { addressLink, chainName, nameOf, transactionLink } from "../lib/parts.js";
import { CallRefused, isPruned, isTransient } from "../lib/rpc.js";

/** The prefix of an EIP-7702 delegation. An account with such code is an EOA, so nobody created it. */
const DELEGATION = "0xef0100";

/**
 * Return the note's `elements`, and a function that updates it. `deployments` returns the `shard` and `code` of each contract to describe.
 * A lookup may make the node trace a block, so its result is kept until the user leaves the page or the chain is reverted.
 */
export function creatorNote({ rpc, network }, address, deployments) {
  const lines = slot(h("div", { class: "creators" }));
  const known = new Map();
  let reverts = network.reverts;
  const lookUp = async ({ shard }) => {
    if (!known.has(shard)) known.set(shard, await creationOn(rpc, shard, address));
    return { shard, ...known.get(shard) };
  };
  const status = guarded(
    async () => {
      if (reverts !== network.reverts) known.clear();
      reverts = network.reverts;
      const contracts = deployments().filter(({ code }) => code && code !== "0x" && !code.startsWith(DELEGATION));
      const found = nameOf(address) ? [] : await Promise.all(contracts.map(lookUp));
      lines.set(JSON.stringify(found), () => found.map(line));
    },
    { isQuiet: true },
  );
  return { elements: [status.element, lines.element], update: status.update };
}

/** Return the creation's `hash`, its `sender` and any `factory`, or the reason why they are `unknown`. Throw if a retry may help. */
async function creationOn(rpc, shard, address) {
  try {
    const found = await rpc.shard(shard, "ots_getContractCreator", address);
    if (!found) return { unknown: "this node found no creation transaction" };
    const transaction = await rpc.shard(shard, "eth_getTransactionByHash", found.hash);
    // The node reports the account that ran CREATE. As on Etherscan, the creator is the transaction's sender, even if it used a factory.
    const sender = transaction?.from ?? found.creator;
    const isAlias = Boolean(transaction) && isDeliveredCall(transaction);
    return { hash: found.hash, sender, isAlias, factory: sender === found.creator ? null : found.creator };
  } catch (error) {
    if (!(error instanceof CallRefused) || isTransient(error)) throw error;
    return { unknown: isPruned(error) ? "the contract is older than this node's history" : `the lookup failed: ${visible(error.message)}` };
  }
}

function line({ shard, hash, sender, isAlias, factory, unknown }) {
  const label = [h("span", { class: "quiet" }, "Contract creator on "), chainName(shard), ": "];
  if (unknown) return h("p", null, label, `unknown, because ${unknown}`);
  const creator = [addressLink(sender), isAlias && [" ", aliasPill()]];
  return h("p", null, label, creator, " at transaction ", transactionLink(shard, hash), factory && viaFactory(factory));
}

function viaFactory(factory) {
  if (factory === DEPLOYER) return [", via the ", link(`/address/${factory}`, null, "deterministic deployer")];
  return [", via the factory ", addressLink(factory)];
}
