// From a failing test to its cause. test_causes.py has the same cases.
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { OrderFailed, connect, readArtifact, startNetwork } from "shardnet-kit";
import { createWalletClient, http, parseEther, zeroHash } from "viem";

const fee = { value: parseEther("0.01") };
const network = await startNetwork({ shards: 2 });
after(network.stop);
const deploy = async (file) => (await network.deployEverywhere(readArtifact(`out/${file}.sol/Counter.json`), { args: [10n] })).on;
const reportOf = (search) => search.then(() => assert.fail("no order failed"), (error) => (error instanceof OrderFailed ? error.message : Promise.reject(error)));

test("returns a call tree", async () => {
  const hash = await (await deploy("Counter"))[0].write.addOn([1, 30n], fee);
  const tree = await network.trace((await network.waitForMessages(hash))[1]);
  assert.match(`${tree}`, /Counter\.add\(30\) ✗ reverted: OverLimit\(30, 10\) at src\/Counter\.sol:/);
  assert.doesNotMatch(tree.text, /Inbox\./);
  assert.match((await network.trace(hash, { full: true })).text, /Inbox\./);
  assert.equal((await network.trace(hash, { full: true, foldInbox: true })).text, tree.text);
  assert.deepEqual([tree.root.hash, tree.root.children[0].function.name], [hash, "addOn"]);
  await assert.rejects(network.trace(zeroHash), /^Error: no shard has a transaction/);
  await assert.rejects(network.trace("--help"), /64 hex digits/);
});

test("shows the trees of a failing order, and keeps its state on request", async () => {
  const on = await deploy("Losing");
  const adds = (amount) => [{ name: "adds", run: () => on[0].write.addOn([1, amount], fee), shard: 0 }];
  const search = [{ alice: adds(2n), bob: adds(3n) }, async () => await on[1].read.total() === 5n];
  // A missing command must not hide the failure.
  const other = await connect(network.url, { command: "./no-shardnet" });
  assert.match(await reportOf(other.explore(...search)), /\nA call tree is missing: The command `\.\/no-shardnet` was not found/);
  assert.equal(await on[1].read.total(), 0n);
  const report = await reportOf(network.explore(...search, { keep: true }));
  assert.equal(report.match(/\nCall tree of line \d \(\w+ adds\):\n {2}transaction of /g).length, 2);
  assert.ok(report.includes(network.explorer));
  assert.equal(report.match(/Counter\.add\(\d\)/g).at(-1), `Counter.add(${await on[1].read.total()})`);
  await network.releaseMessages();
});

test("reports a message before and after its delivery", async () => {
  const on = await deploy("Counter");
  await network.holdMessages();
  const seen = [];
  async function onProgress({ kind, id, source, destination, message }) {
    seen.push([kind, id, message]);
    if (!message) await network.deliverMessage(source, destination);
  }
  const [call, result] = await network.waitForMessages(await on[0].write.addOn([1, 3n], fee), { onProgress });
  assert.deepEqual(seen, [["call", call.id, null], ["call", call.id, call], ["result", result.id, null], ["result", result.id, result]]);
  await network.releaseMessages();
});

test("does not caution against moving the clock", async () => {
  const clock = [{ name: "moves a day", run: () => network.shards[0].increaseTime({ seconds: 86_400 }) }];
  assert.doesNotMatch((await network.explore({ clock }, () => true)).summary, /In every order/);
  assert.match(await reportOf(network.explore({ dave: [{ name: "waits", async run() {} }] }, () => false)), /1\. dave waits {2}\[sent no transaction\]\n/);
});

test("names a step that does not await its transaction, although that arrives during later steps", async () => {
  const sends = [];
  // The kit does not see this client's requests. They wait for the end of the step's first run, because a transaction that is mined
  // before then looks like one of a blocking call, such as execSync.
  let release;
  const released = new Promise((resolve) => (release = resolve));
  const transport = http(undefined, { onFetchRequest: () => released });
  const own = createWalletClient({ chain: network.shards[0].chain, account: network.accounts[0], transport });
  const run = async () => void sends.push(own.sendTransaction({ to: network.accounts[1].address }).catch(() => {}));
  function read() {
    if (sends.length) release();
    return network.shards[0].getChainId();
  }
  const reads = Array(12).fill({ name: "reads", run: read, shard: 0 });
  const { summary } = await network.explore({ alice: [{ name: "pays", run, shard: 0 }], bob: reads }, read, { search: "random" });
  await Promise.all(sends);
  assert.match(summary, /\nIn every order, alice pays, which sends no transaction: check that the step returns or awaits it/);
});

test("rejects a step that does not await its transaction, although that is mined at once", async (context) => {
  const sends = [];
  const run = async () => void sends.push(network.shards[0].sendTransaction({ to: network.accounts[1].address }));
  const plainFetch = fetch;
  // The transaction overtakes the kit's answer to the search.
  context.mock.method(globalThis, "fetch", async (url, options) => {
    if (options.body.includes("dev_continueExploring")) await Promise.all(sends);
    return plainFetch(url, options);
  });
  await assert.rejects(network.explore({ alice: [{ name: "pays", run, shard: 0 }] }, () => true), /"alice pays" is asynchronous, and nothing awaits it/);
});
