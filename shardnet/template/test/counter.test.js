import assert from "node:assert/strict";
import { after, afterEach, beforeEach, test } from "node:test";
import { readArtifact, startNetwork } from "shardnet-kit";
import { parseEther } from "viem";

const fee = { value: parseEther("0.01") };
const network = await startNetwork({ shards: 2 });
after(() => network.stop());
const counter = await network.deployEverywhere(readArtifact("out/Counter.sol/Counter.json"), { args: [10n] });

let snapshot;
beforeEach(async () => (snapshot = await network.snapshot()));
afterEach(() => network.revert(snapshot));

test("adds on the other shard", async () => {
  await network.waitForMessages(await counter.on[0].write.addOn([1, 3n], fee));
  assert.equal(await counter.on[1].read.total(), 3n);
  assert.equal(await counter.on[0].read.totalOn([1]), 3n);
});

test("fails over the limit", async () => {
  const [call] = await network.waitForMessages(await counter.on[0].write.addOn([1, 11n], fee));
  assert.equal(call.reason, "OverLimit(11, 10)");
});

test("loses no addition in any order", async () => {
  const adds = (amount) => ({ name: `adds ${amount}`, run: () => counter.on[0].write.addOn([1, amount], fee), shard: 0 });
  const nothingIsLost = async () => assert.equal(await counter.on[1].read.total(), 5n);
  await network.explore({ alice: [adds(2n)], bob: [adds(3n)] }, nothingIsLost);
});

test("reports an addition that fails", async () => {
  const adds = { name: "adds 2", run: () => counter.on[0].write.addOn([1, 2n], fee), shard: 0 };
  async function isAddedOrRejected() {
    const added = await counter.on[1].getEvents.Added({}, { fromBlock: 0n });
    const rejected = await counter.on[0].getEvents.Rejected({}, { fromBlock: 0n });
    assert.equal(added.length + rejected.length, 1);
  }
  await network.explore({ alice: [adds] }, isAddedOrRejected, { failuresMax: 1 });
});
