// `explore` searches the orders of jobs and their retries. test_explore.py expects the same lines and replay strings.
import assert from "node:assert/strict";
import { test } from "node:test";
import { OrderFailed } from "shardnet-kit";
import { pad, zeroAddress } from "viem";
import { COIN, MODES, built, count, enroll, hyperlaneRouter, lzOptions, send, sendOft, sharedNetwork, wiredOapp } from "./support.js";

const net = await sharedNetwork({ adapters: ["layerzero:no-strict", "hyperlane:no-strict"] });
const [alice, bob] = net.accounts;
const endpoint = await net.adapter("layerzero", { strict: false });
const mailbox = await net.adapter("hyperlane", { strict: false });
const recorder = await net.deploy(built("Recorder"), { shard: 1 });
const DELAYS = { search: "delays" }; // This search runs each order of the jobs on the real chains, so a test can count them.
const mirror = await wiredOapp(net, built("Apps", "RateMirror"), false);

async function failure(...args) {
  const error = await net.explore(...args).catch((thrown) => thrown);
  assert.ok(error instanceof OrderFailed, error.stack ?? "no order failed");
  return error;
}

const publishes = (rate, options) => ({
  name: `publishes ${rate}`,
  run: () => mirror.on[0].write.publish([endpoint.ids[1], rate, lzOptions(options)], { value: COIN / 100n }),
  shard: 0,
});
const rateIs = (rate) => async () => await mirror.on[1].read.rate() === rate;

/** Set up Hyperlane's yield route. Return its users, and the invariant that the remote exchange rate is current. */
async function rebasingVault(version) {
  const asset = await net.deploy(built("Tokens", "PlainToken"), { args: [alice.address], shard: 0 });
  const vault = await net.deploy(built("Tokens", "YieldVault"), { args: [asset.address], shard: 0 });
  const collateral = await hyperlaneRouter(net, version, "HypERC4626Collateral", 0, [vault.address, mailbox.address], []);
  const synthetic = await hyperlaneRouter(net, version, "HypERC4626", 1, [18, mailbox.address, mailbox.ids[0]], [0n, "Yield", "YLD"]);
  await enroll(mailbox, [collateral, synthetic]);
  await asset.write.approve([collateral.address, 100n * COIN]);
  const bridge = ({ address }) => collateral.write.transferRemote([mailbox.ids[1], pad(address), 10n * COIN]);
  await bridge(alice);

  async function rebase() {
    await asset.write.transfer([vault.address, COIN]);
    await collateral.write.rebase([mailbox.ids[1], ...(version === "5.3.0" ? [] : ["0x", zeroAddress])]);
  }

  async function rateIsCurrent() {
    const difference = await synthetic.read.exchangeRate() - await vault.read.convertToAssets([10n ** 10n]);
    assert.ok(Math.abs(Number(difference)) <= 1, "the exchange rate is stale");
  }

  const users = {
    alice: [{ name: "bridges 10", run: () => bridge(bob), shard: 0 }],
    keeper: [{ name: "adds yield and rebases", run: rebase, shard: 0 }],
  };
  return [users, rateIsCurrent];
}

test("Hyperlane 5.3.0 lets an old exchange rate overwrite a new one", async () => {
  const route = await rebasingVault("5.3.0");
  const { exploration, lines, replay } = await failure(...route, DELAYS);
  assert.equal(exploration.summary, "Ran 4 orders (all that are distinct), and 1 failed.");
  assert.deepEqual(lines, ["alice bridges 10", "keeper adds yield and rebases", "shard 1 runs the job from line 2", "shard 1 runs the job from line 1"]);
  assert.equal(replay, "alice,keeper,keeper>1.1,alice>1.1");
  assert.match((await failure(...route, { replay })).message, /a replay.*line 1 {2}\[handle\]/s);
});

test("Hyperlane 5.8.0 passes in every order", async () => {
  const { summary } = await net.explore(...await rebasingVault("5.8.0"));
  assert.match(summary, /^Searched \d+ states \(every order\) with \d+ outcomes?, and none failed\./);
});

test("the ordered option leaves one order if the receiver enforces it", async () => {
  const owner = [1n, 2n].map((rate) => publishes(rate, { isOrdered: true }));
  await assert.rejects(net.explore({ owner }, rateIs(2n)), /has no nextNonce above 0, so LayerZero may reorder/);
  const ordered = await net.deploy(built("StrictRecorders", "OrderedRecorder"), { shard: 1 });
  const step = { name: "sends", run: () => send(endpoint, ordered.address, "x", { isOrdered: true }), shard: 0 };
  assert.equal((await net.explore({ alice: [step, step] }, async () => await count(ordered, "x") === 2n, DELAYS)).orders, 1);
});

test("a failed job is retried once it can succeed", async () => {
  const pauses = (name, isOn) => ({ name, run: () => mirror.on[1].write.pause([isOn]), shard: 1 });
  const users = { owner: [publishes(1n)], admin: [pauses("pauses", true), pauses("resumes", false)] };
  assert.equal((await net.explore(users, rateIs(1n), DELAYS)).summary, "Ran 6 orders (all that are distinct), and none failed.");
  const { message } = await failure(users, rateIs(1n), { retries: false, shrink: false });
  assert.match(message, /runs the job from line \d, which fails: Paused\(\) {2}\[lzReceive\]/);
});

test("a replay string of Python's, with a retry and a left-out step, fails here too", async () => {
  await mirror.on[1].write.pause([true]);
  await publishes(1n).run();
  await mirror.on[1].write.pause([false]);
  const users = { owner: [publishes(2n)], idler: [{ name: "waits", run: async () => {} }] };
  const python = JSON.parse(process.env.PYTHON_FAILURE);
  for (const options of [{ replay: python.replay }, {}]) {
    const { lines, replay } = await failure(users, rateIs(2n), options);
    assert.deepEqual({ lines, replay }, python);
  }
  await assert.rejects(net.explore(users, rateIs(2n), { replay: "owner,carol>1.1" }), /unknown user 'carol'/);
});

test("a compose call is a move of its own", async () => {
  const token = await wiredOapp(net, built("Tokens", "OmniToken"));
  await token.on[0].write.transfer([bob.address, COIN]);
  const deposits = await net.deploy(built("Apps", "Deposits"), { args: [endpoint.address, token.address], shard: 1 });
  const options = lzOptions({ composeGas: 120_000 });
  const steps = (who) => [{ name: "deposits 1", run: () => sendOft(token.on[0], endpoint.ids[1], deposits.address, options, "0x01", who), shard: 0 }];
  const isFair = async () => await deposits.read.credit([alice.address]) === COIN;
  const { message, replay } = await failure({ alice: steps(alice), bob: steps(bob) }, isFair, { failFast: true, shrink: false });
  assert.match(message, /runs the job from line \d {2}\[lzCompose\]/);
  assert.deepEqual(replay.split(",").sort(), ["alice", "alice>1.1", "alice>1.1.1", "bob", "bob>1.1", "bob>1.1.1"]);
});

test("a native drop is a move, and the network is restored", async () => {
  const run = () => send(endpoint, recorder.address, "b".repeat(3000), { value: 1n, dropTo: `0x${"77".repeat(20)}` });
  const { lines } = await failure({ alice: [{ name: "sends", run, shard: 0 }] }, () => false);
  assert.deepEqual(lines, ["alice sends", "shard 1 receives the transfer from line 1", "shard 1 runs the job from line 1"]);
  await send(endpoint, recorder.address, "after");
  assert.equal(await count(recorder, "after"), 1n);
});

test("a job that never succeeds gets a caution", async () => {
  await recorder.write.setMode([MODES.revert, "0x"]);
  const step = { name: "sends", run: () => send(mailbox, recorder.address, ""), shard: 0 };
  const { summary } = await net.explore({ alice: [step] }, () => true, DELAYS);
  assert.equal(summary.split("\n")[1], 'In every order, the job of handle from "alice sends" fails on shard 1: Refused()');
});

test("the jobs of an adapter that a step places are searched", async () => {
  async function run() {
    const second = await net.adapter("hyperlane", { address: `0x${"12".repeat(20)}`, strict: false });
    for (const text of ["a", "b"]) await send(second, recorder.address, text);
  }

  const { orders } = await net.explore({ alice: [{ name: "sends two", run }] }, async () => await count(recorder, "b") === 1n, DELAYS);
  assert.equal(orders, 2);
});
