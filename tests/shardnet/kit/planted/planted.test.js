import assert from "node:assert/strict";
import { after, test } from "node:test";
import { OrderFailed, readArtifact, startNetwork } from "shardnet-kit";
import { parseEther } from "viem";

const fee = { value: parseEther("0.01") }, DAY = 86_400;
const network = await startNetwork({ shards: 2 });
after(network.stop);
const deploy = (file, name, ...args) => network.deployEverywhere(readArtifact(`out/${file}.sol/${name}.json`), { args });
const failure = (search) => search.then(() => assert.fail("no order failed"), (error) => (error instanceof OrderFailed ? error : Promise.reject(error)));

test("holds, lists, delivers and releases messages", async () => {
  const counter = await deploy("Counter", "Counter", 10n);
  await network.holdMessages();
  const hash = await counter.on[0].write.addOn([1, 11n], fee);
  await counter.on[0].write.addOn([1, 3n], fee);
  await assert.rejects(network.waitForMessages(hash), /is held: call deliverMessage/);
  const [first] = await network.heldMessages(), call = await network.deliverMessage(0, 1);
  assert.deepEqual([call.id, call.to, call.reason], [first.id, counter.address, "OverLimit(11, 10)"]);
  assert.deepEqual((await network.heldMessages()).map(({ kind, source }) => [kind, source]), [["call", 0], ["result", 1]]);
  await network.releaseMessages();
  assert.equal(await counter.on[0].read.totalOn([1]), 3n);
});

test("finds a double withdrawal, replays it, and passes the repair", async () => {
  const search = async (isRepaired, options) => {
    const { on } = await deploy("Planted", "Vault", isRepaired), step = { name: "withdraws", run: () => on[0].write.withdraw(fee), shard: 0 };
    return network.explore({ alice: [step, step] }, async () => assert.equal(await on[1].read.paid(), 10n), options);
  };
  const { message, replay, lines } = await failure(search(false));
  assert.match(message, /^Searched \d+ states \(every order\) with 2 outcomes, and 1 failed\.\nShortest failing order:\n  1\. alice withdraws\n/);
  assert.deepEqual((await failure(search(false, { replay }))).lines, lines);
  assert.match((await search(true)).summary, /none failed\.\nIn every order, alice withdraws, which reverts: NoCredit\(0\)$/);
});

test("finds a lost update, and says when the budget ends a search", async () => {
  const search = async (file, options) => {
    const { on } = await deploy(file, "Counter", 10n);
    const adds = (amount) => [{ name: "adds", run: () => on[0].write.addOn([1, amount], fee), shard: 0 }];
    return network.explore({ alice: adds(2n), bob: adds(3n) }, async () => await on[1].read.total() === 5n, options);
  };
  assert.match((await failure(search("Losing"))).message, /^Searched 24 states \(every order\) with 3 outcomes, and 2 failed/);
  const { orders, isComplete } = await search("Counter", { search: "random", ordersMax: 1, seed: 5 });
  assert.deepEqual([orders, isComplete], [1, false]);
});

test("finds a missed deadline, and passes the repair", async () => {
  const search = async (isRepaired) => {
    const { on } = await deploy("Planted", "Auction", isRepaired, (await network.shards[0].getBlock()).timestamp + BigInt(DAY / 2));
    const alice = [{ name: "bids", run: () => on[0].write.bid(fee), shard: 0 }];
    const clock = [{ name: "moves a day", run: () => network.shards[0].increaseTime({ seconds: DAY }) }];
    return network.explore({ alice, clock }, async () => await on[1].read.counted() === await on[0].read.accepted());
  };
  assert.deepEqual((await failure(search(false))).lines.slice(0, 3), ["alice bids", "clock moves a day", "shard 1 receives the call from line 1, which fails: too late"]);
  assert.equal((await search(true)).isComplete, true);
});

test("names a call that always fails, and the functions in a report", async () => {
  const { on } = await deploy("Counter", "Counter", 10n);
  const adds = (amount) => [{ name: "adds", run: () => on[0].write.addOn([1, amount], fee), shard: 0 }];
  const { summary } = await network.explore({ alice: adds(11n) }, () => true, { search: "delays" });
  assert.equal(summary.split("\n")[1], 'In every order, the call of add from "alice adds" fails on shard 1: OverLimit(11, 10)');
  assert.doesNotMatch((await network.explore({ alice: adds(6n), bob: adds(6n) }, () => true)).summary, /In every order/);
  const { message } = await failure(network.explore({ alice: adds(11n) }, () => false));
  assert.ok(message.includes("OverLimit(11, 10)  [add]\n  3. shard 0 receives the result from line 2  [the call failed]\n"), message);
});

test("finds a seat that is sold twice, without options", async () => {
  const { on } = await deploy("Planted", "Seats");
  const steps = (account) => ["registers", "confirms", "buys"].map((name, at) => ({ name, run: () => on[0].write.act([BigInt(at + 1)], { ...fee, account }), shard: 0 }));
  const users = { alice: steps(network.accounts[1]), bob: steps(network.accounts[2]) };
  const { lines } = await failure(network.explore(users, async () => await on[1].read.sold() <= 1n));
  assert.ok(lines.includes("alice buys") && lines.includes("bob buys"));
});
