import assert from "node:assert/strict";
import { after, afterEach, beforeEach, test } from "node:test";
import { readArtifact, startNetwork } from "shardnet-kit";
import { pad } from "viem";

const network = await startNetwork({ shards: 2, adapters: ["layerzero"] });
after(() => network.stop());
const endpoint = await network.adapter("layerzero");
const eids = endpoint.ids;
const artifact = readArtifact("out/RateMirror.sol/RateMirror.json");
const mirror = await network.deployEverywhere(artifact, { args: [endpoint.address, network.accounts[0].address] });
await mirror.on[0].write.setPeer([eids[1], pad(mirror.address)]);
await mirror.on[1].write.setPeer([eids[0], pad(mirror.address)]);

const publish = async (rate) => mirror.on[0].write.publish([eids[1], rate], { value: await mirror.on[0].read.quote([eids[1]]) });
const mirroredRate = () => mirror.on[1].read.rateFrom([eids[0]]);

let snapshot;
beforeEach(async () => (snapshot = await network.snapshot()));
afterEach(() => network.revert(snapshot));

test("mirrors a rate", async () => {
  const [job] = await network.waitForMessages(await publish(5n));
  assert.ok(job.success, job.reason);
  assert.equal(await mirroredRate(), 5n);
});

test("retries a message after a pause", async () => {
  await mirror.on[1].write.setPaused([true]);
  const [job] = await network.waitForMessages(await publish(5n));
  assert.equal(job.reason, "Paused()");
  await mirror.on[1].write.setPaused([false]);
  const [failed] = await network.jobs();
  assert.ok((await network.runJob(failed)).success);
  assert.equal(await mirroredRate(), 5n);
});

test("keeps the newest rate in any order", async () => {
  const publishes = (rate) => ({ name: `publishes ${rate}`, run: () => publish(rate), shard: 0 });
  const newestRateWins = async () => assert.equal(await mirroredRate(), 6n);
  // One job per order may also run out of gas, and is then retried.
  await network.explore({ owner: [publishes(5n), publishes(6n)] }, newestRateWins, { failuresMax: 1 });
});
