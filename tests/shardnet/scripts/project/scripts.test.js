import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "shardnet-kit";

const network = await connect(process.env.NETWORK_URL);
const run = (options) => network.runScript("script/Deploy.s.sol:Deploy", { shard: 1, chainId: 1, ...options });

test("a script sees its chain id, and its contracts work", async () => {
  const deployed = await run({ account: network.accounts[2] });
  assert.deepEqual(deployed.names, ["Box"]);
  assert.equal(await deployed.get("src/Box.sol:Box").read.creator(), network.accounts[2].address);
  await assert.rejects(deployed.get("Box").write.setLabel([""]), /Empty/);
  assert.throws(() => deployed.get("Mock"), /no Mock: choose one of Box/);
});

test("a script gets arguments and variables", async () => {
  const deployed = await run({ signature: "boxes(string[])", args: [["a, b", "--c"]] });
  assert.deepEqual(await Promise.all(deployed.all("Box").map((box) => box.read.label())), ["a, b", "--c"]);
  assert.throws(() => deployed.get("Box"), /2 contracts named Box/);
  const keyed = await run({ signature: "withKey()", env: { DEPLOYER_KEY: 7n, LABEL: network.accounts[1] } });
  assert.equal(await keyed.get("Box").read.label(), network.accounts[1].address);
});

test("mistakes are explained", async () => {
  await assert.rejects(run({ chainId: undefined }), /pass as `chainId`/);
  await assert.rejects(run({ shard: 2 }), /no shard 2/);
  await assert.rejects(run({ args: [1] }), /one type for each/);
  await assert.rejects(run({ signature: "run", args: [1] }), /one type for each/);
  await assert.rejects(run({ env: { KEY: undefined } }), /KEY is undefined/);
  await assert.rejects(run({ signature: "endless()", timeoutMs: 100 }), /did not finish .* in 0.1 s/);
});
