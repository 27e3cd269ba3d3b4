// The wallet's process. Its arguments are a tab's DevTools URL, and a JSON object that maps addresses to private keys.
// It prints the URL at which a test acts as the wallet's user, by JSON-RPC.

import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { errors, outcomeOf } from "./rpc.js";
import { Tab } from "./tab.js";
import { Wallet } from "./wallet.js";

const [devtoolsUrl, accounts] = process.argv.slice(2);
const keys = new Map(Object.entries(JSON.parse(accounts)).map(([address, key]) => [address, Buffer.from(key, "hex")]));
const tab = new Tab();
const wallet = new Wallet(keys, (event, value) => tab.emit(event, value));
let heldPrompt = null;

// A browser only logs these, and the controllers rely on that: their fee poller throws if its transaction has just been declined.
process.on("unhandledRejection", (error) => console.error(error));

/** Replace a transaction with a method of the controller, and return the hash of the replacement. */
async function replace(method, hash, fees) {
  const original = wallet.transactionViews().find((view) => view.hash === hash);
  if (!original) throw new Error(`The wallet has no transaction ${hash}.`);
  await wallet.transactions[method](original.id, fees ?? undefined);
  return wallet.transactionViews().findLast((view) => view.nonce === original.nonce && view.chainId === original.chainId).hash;
}

const controls = {
  prompts: () => wallet.prompts,
  errors: () => errors,
  transactions: () => wallet.transactionViews(),
  chainId: () => wallet.chainId,
  selectAccount: (address) => wallet.selectAccount(address),
  selectChain: (chainId) => wallet.selectChain(chainId),
  speedUp: (hash, fees) => replace("speedUpTransaction", hash, fees),
  cancel: (hash, fees) => replace("stopTransaction", hash, fees),
  request: (method, params) => wallet.request({ method, params }, "http://127.0.0.1"),
  declineNext() {
    wallet.nextReaction = () => false;
  },
  holdNext() {
    heldPrompt = Promise.withResolvers();
    wallet.nextReaction = () => heldPrompt.promise;
  },
  release: (isApproved) => heldPrompt.resolve(isApproved),
  editFees: (id, fees) => wallet.transactions.updateTransactionGasFees(id, { ...fees, userFeeLevel: "custom" }),
};

const server = createServer(async (request, response) => {
  // The tests' client sends each call as a batch of one.
  const [{ id, method, params }] = await json(request);
  const outcome = await outcomeOf(() => controls[method](...params));
  response.setHeader("content-type", "application/json");
  response.end(JSON.stringify([{ jsonrpc: "2.0", id, ...outcome }]));
});
server.keepAliveTimeout = 0;
server.listen(0, "127.0.0.1");
await once(server, "listening");
await tab.attach(devtoolsUrl, (request, origin) => wallet.request(request, origin));
console.log(JSON.stringify({ url: `http://127.0.0.1:${server.address().port}` }));
