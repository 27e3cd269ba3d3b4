// The duties of the kit for viem, and the verdicts of test_verdicts.py. That file runs this one on the network of shop.py.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { connect, OrderFailed, OUTBOX, outboxAbi, readArtifact } from "shardnet-kit";
import { explore as exploreClients } from "shardnet-kit/actions";
import { createWalletClient, encodeAbiParameters, getContract, http, pad, parseAbiParameters, parseEther } from "viem";

const SINK = `0x${"a7".repeat(20)}`;
const STAMP = `0x${"aa".repeat(20)}`;
const ASSERTING = `0x${"ab".repeat(20)}`;
const REVERTING = { abi: [], bytecode: "0x5f5ffd" };
const OPTIONS = `0x000301001101${(200_000).toString(16).padStart(32, "0")}`;
const COIN = parseEther("1");

const { url, artifact, address, isRelease } = JSON.parse(readFileSync("argument.json", "utf8"));
const SEARCHES = isRelease ? [undefined, "delays", "random"] : [undefined];
// Each call tree would start Python. `true` prints an empty one.
const network = await connect(url, { command: "true" });
const [home, away] = network.shards;
const [alice, bob] = network.accounts;
const { abi } = readArtifact(artifact);
const on = network.shards.map((client) => getContract({ abi, address, client }));

const step = (name, run) => ({ name, run });
const pays = step("pays", () => home.sendTransaction({ to: bob.address, value: 1n }));
const buy = (account) => on[0].write.buy([2n], { value: 3n * COIN, account });
const buyers = { alice: [step("buys", () => buy(alice))], bob: [step("buys", () => buy(bob))] };
const unpaid = step("forgets the fee", () => on[0].write.buy([2n]));
const passes = () => true;
const explore = (steps, invariant, options) => network.explore({ alice: steps }, invariant, { abi, ...options });
const send = (endpoint, to) =>
  endpoint.on[0].write.send([[endpoint.ids[1], pad(to), "0x", OPTIONS, false], alice.address], { value: COIN });

async function failure(search) {
  const error = await search.then(assert.fail, (thrown) => thrown);
  if (error instanceof OrderFailed) return error;
  throw error;
}

async function assertMistake(search, start) {
  await assert.rejects(search, (error) => {
    assert.ok(error.message.startsWith(`explore() cannot check what this test describes.\n${start}`), error.message);
    return error.constructor === Error;
  });
}

test("searches completely by default, and returns the coverage", async () => {
  const { isComplete, states, outcomes, summary } = await network.explore(buyers, passes, { ordersMax: 1 });
  assert.deepEqual([isComplete, states, outcomes], [true, 19, 2]);
  assert.equal(summary, "Searched 19 states (every order) with 2 outcomes, and none failed.");
  const sample = await network.explore(buyers, passes, { search: "delays", ordersMax: 1 });
  assert.deepEqual([sample.isComplete, sample.orders, sample.delayBound, "states" in sample], [false, 1, 0, false]);
});

test("throws the order with its cause, and names functions, errors and the replay", async () => {
  const thrown = [];
  async function invariant() {
    if (await on[1].read.ticketsOf([alice.address])) return;
    thrown.push(new RangeError("no tickets"));
    throw thrown.at(-1);
  }
  const found = await failure(network.explore(buyers, invariant, { abi, ordersMax: 1, shrink: false }));
  assert.ok(thrown.includes(found.cause));
  assert.deepEqual([found.lines[0], found.leftOut, found.exploration.states], ["bob buys", [], 19]);
  assert.ok(found.message.includes(", which fails: SoldOut(2, 1)  [sell]\n"), found.message);
  assert.ok(found.message.includes(`\nThen: RangeError: no tickets\nRepeat it with replay: "${found.replay}"`), found.message);
});

test("tells assertions apart by their line, but not by their text", async () => {
  const sets = (value) => [step("sets", () => home.setBalance({ address: SINK, value }))];
  async function invariant() {
    const last = await home.getBalance({ address: SINK });
    assert.ok(last === 1n, `not one, but ${last}`);
    assert.ok(last !== 1n, "one");
  }
  const { message } = await failure(network.explore({ a: sets(1n), b: sets(2n), c: sets(3n) }, invariant, { search: "delays" }));
  assert.match(message, /\nOther failures:\n {2}(2|4) orders at kit\.test\.js:\d+: AssertionError: .*\n {4}replay: "[abc,]+"$/);
});

test("fails an order for a false result, for a thrown value, and for `always`", async () => {
  const fails = () => false;
  assert.equal((await failure(explore([pays], fails))).cause.message, "the check returned false");
  const rejects = () => Promise.reject(Object.assign(Object.create(null), { total: 2n }));
  assert.match((await failure(explore([pays], rejects))).message, /\nThen: Error: \{"total":"2"\}\n/);
  assert.deepEqual((await failure(explore([pays, pays], null, { always: fails }))).lines, ["alice pays"]);
  assert.deepEqual((await failure(explore([pays], fails, { recover: [pays] }))).lines, ["alice pays", "recovery: pays"]);
});

test("lets a step revert, but not a deployment", async () => {
  assert.match((await explore([unpaid, pays], passes)).summary, /\nIn every order, alice forgets the fee, which reverts: \w+/);
  for (const method of ["deploy", "create"]) {
    const deploys = step("deploys", () => network[method](REVERTING, { shard: 0 }));
    assert.deepEqual((await failure(explore([deploys], passes))).lines, ["alice deploys"]);
  }
});

test("works with the user's own clients", async () => {
  const clients = network.shards.map(({ chain }) => createWalletClient({ chain, account: alice, transport: http() }));
  const own = step("pays", () => clients[0].sendTransaction({ to: bob.address, value: 1n }));
  assert.equal((await exploreClients(clients, { alice: [own] }, passes)).states, 2);
});

test("rejects a test that checks nothing, in every search", async () => {
  for (const search of SEARCHES) {
    await assert.rejects(explore([pays], undefined, { search }), { name: "TypeError", message: /^The invariant is missing/ });
    const checks = { "a list with a false entry": () => [false, "a reason"], "a function, which never runs": () => passes };
    for (const [text, check] of Object.entries(checks)) {
      await assertMistake(explore([pays], check, { search }), `The invariant returns ${text}`);
    }
    await assertMistake(explore([unpaid], passes, { search }), "Every step reverts");
  }
});

test("rejects work that a step or check leaves undone", async () => {
  const strays = [];
  // Without coins this reverts, so it changes nothing whenever it arrives.
  const forgetsToAwait = () => void strays.push(unpaid.run().catch(() => {}));
  function* yields() {
    yield false;
  }
  const undone = [
    [forgetsToAwait, "is asynchronous, and nothing awaits it: await each request"],
    [() => [Promise.resolve(false)], "is asynchronous"],
    [yields, "returns a generator"],
    [() => passes, "returns a function"],
  ];
  for (const [closure, text] of undone) {
    await assertMistake(explore([pays], closure), `The invariant ${text}`);
    await assertMistake(explore([step("acts", closure)], passes), `The step "alice acts" ${text}`);
  }
  await assertMistake(explore([pays], null, { always: () => 0n }), "The check `always` returns 0");
  await Promise.all(strays);
});

test("rejects bad arguments with the right type of error, and spells options in camel case", async () => {
  await assert.rejects(explore([pays], true), { name: "TypeError", message: /^`invariant` is not a function/ });
  await assert.rejects(explore([pays], passes, { always: true }), { name: "TypeError", message: /^`always` is not a function/ });
  await assert.rejects(explore([passes], passes), { name: "TypeError", message: /^`users` has the wrong type/ });
  await assertMistake(explore([pays], passes, { failures_max: 1 }), "The option failures_max is unknown");
  await assertMistake(network.explore({ alice: [pays] }, passes, passes), "The function after the invariant never runs");
  const invalid = [
    [{ failuresMax: -1 }, "`failuresMax` must be a whole number from 0: give the most forced failures per order, such as 1."],
    [{ search: "random", advanceClock: true }, '`advanceClock` works only with search: "states": use that search, or remove the option.'],
    [{ replay: "skip>alice:3" }, /unknown step 'alice:3'/],
    [{ search: "delay" }, /, not 'delay'\.$/],
  ];
  for (const [options, message] of invalid) await assert.rejects(explore([pays], passes, options), { name: "RangeError", message });
  await assert.rejects(explore([pays, pays], passes, { statesMax: 1 }), /nothing is proven: .* raise statesMax, .* search: "delays"/);
});

test("adds the running order to an error that ends the search", async () => {
  const message = /changed a shard other than 1.*\nexplore\(\) stopped in this order:\n {2}1\. alice pays\nRepeat it with replay: "alice"$/;
  await assert.rejects(explore([{ ...pays, shard: 1 }], passes), { name: "Error", message });
});

test("fails for a Solidity assert in a step, a message or a job, in every search", async () => {
  const endpoint = await network.adapter("layerzero", { strict: false });
  const call = { address: OUTBOX, abi: outboxAbi, functionName: "send", args: [1, ASSERTING, 0n, 100_000n, SINK, "0x"], value: COIN };
  const actions = [
    ["alice acts", () => home.writeContract({ address: ASSERTING, abi, functionName: "buy", args: [2n] })],
    ["alice acts", () => home.sendTransaction({ to: ASSERTING })],
    ["shard 1 receives the call", () => home.writeContract(call)],
    ["shard 1 runs the job", () => send(endpoint, ASSERTING)],
  ];
  for (const search of SEARCHES) {
    for (const [place, run] of actions) {
      const { message, lines } = await failure(explore([step("acts", run)], passes, { search }));
      assert.ok(message.includes(`\nThen: a Solidity assert fails in line ${lines.length} of the order\n`), message);
      assert.ok(lines.at(-1).startsWith(place), message);
    }
  }
});

test("fails an order that needs equal timestamps, replays it, and lets the clock run again", async () => {
  const stamps = step("stamps", () => home.sendTransaction({ to: STAMP }));
  const hasTimePassed = async () => BigInt(await home.getStorageAt({ address: STAMP, slot: "0x1" })) > 0n;
  const { replay } = await failure(explore([stamps, stamps], hasTimePassed));
  assert.equal(replay, "alice,alice,equal>timestamps");
  assert.equal((await failure(explore([stamps, stamps], hasTimePassed, { replay }))).replay, replay);
  await stamps.run();
  await stamps.run();
  assert.ok(await hasTimePassed());
});

test("finds a message that is stranded in flight, and replays it without options", { skip: !isRelease }, async () => {
  const endpoint = await network.adapter("layerzero", { strict: true });
  await away.setBalance({ address: SINK, value: COIN });
  const delegation = { from: SINK, to: endpoint.address, data: `0xca5eb5e1${pad(alice.address).slice(2)}` };
  await away.request({ method: "eth_sendUnsignedTransaction", params: [delegation] });
  const five = encodeAbiParameters(parseAbiParameters("(uint64,uint8,uint8,uint8,address[],address[])"), [[5n, 0, 0, 0, [], []]]);
  const configures = (shard, app, library) =>
    step("configures", () => endpoint.on[shard].write.setConfig([app, library.address, [[endpoint.ids[1 - shard], 2, five]]]));
  const { sendLibrary, receiveLibrary } = endpoint.contracts;
  const users = {
    alice: [step("sends", () => send(endpoint, SINK))],
    owner: [configures(0, alice.address, sendLibrary), configures(1, SINK, receiveLibrary)],
  };
  const noJobIsLeft = async () => (await network.jobs()).length === 0;
  const { replay, lines } = await failure(network.explore(users, noJobIsLeft));
  assert.equal(replay, "alice,owner,owner,0>1,alice>1.1.1,delay>arrivals");
  assert.deepEqual((await failure(network.explore(users, noJobIsLeft, { replay }))).lines, lines);
});
