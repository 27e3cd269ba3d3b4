// Deploys and places strict adapters beside the basic ones.
import assert from "node:assert/strict";
import { test } from "node:test";
import { built, MODES, STANDARDS, send, sharedNetwork } from "./support.js";

const FIRST = `0x${"71".repeat(20)}`;
const SECOND = `0x${"72".repeat(20)}`;
const net = await sharedNetwork();
const recorder = await net.deploy(built("Recorder"), { shard: 1 });

async function stateOf({ address }) {
  const { codeHash, nonce, balance, storageHash } = await net.shards[1].getProof({ address, storageKeys: [] });
  return { codeHash, nonce, balance, storageHash };
}

/** Return the state of an adapter and its satellites. Then check that it delivers a message. */
async function checkedState(adapter) {
  const state = await Promise.all([adapter, ...Object.values(adapter.contracts)].map(stateOf));
  const [job] = await net.waitForMessages(await send(adapter, recorder.address, "a"));
  assert.ok(job.success, job.reason);
  return state;
}

for (const standard of STANDARDS) {
  test(`deploys and places the same strict ${standard} adapter`, async () => {
    const snapshot = await net.snapshot();
    const deployed = await net.adapter(standard);
    const expected = await checkedState(deployed);
    await net.revert(snapshot);
    assert.deepEqual(await checkedState(await net.adapter(standard, { address: deployed.address })), expected);
  });
}

test("never returns the other kind, and sets the gas of jobs", async () => {
  const strict = await net.adapter("erc7786", { gas: 700_000 });
  const basic = await net.adapter("erc7786", { strict: false });
  assert.notEqual(basic.address, strict.address);
  await assert.rejects(net.adapter("erc7786", { address: strict.address, strict: false }), /is strict/);
  await assert.rejects(net.adapter("erc7786", { address: basic.address }), /is not strict/);
  await net.holdJobs();
  await send(strict, recorder.address, "a");
  await send(await net.adapter("erc7786", { gas: 900_000n }), recorder.address, "b");
  await send(basic, recorder.address, "c");
  const limits = (await net.jobs()).map(({ gas }) => gas);
  assert.deepEqual(limits, [700_000n, 900_000n, 500_000n]);
});

test("gives the relayer's gas, which the search names", async () => {
  const exact = await net.adapter("hyperlane");
  const options = { relayerGas: true };
  const raised = await net.adapter("hyperlane", options);
  assert.equal(raised.relayerGas, true);
  await assert.rejects(net.adapter("hyperlane", { ...options, address: exact.address }), /lacks the relayer's gas/);
  for (const strict of [false, true]) {
    await assert.rejects(net.adapter("hyperlane", { strict, address: raised.address }), /gives the relayer's gas/);
  }
  async function summary(mailbox) {
    const step = { name: "sends", run: () => send(mailbox, recorder.address, "a", { gas: 1000 }) };
    return (await net.explore({ alice: [step] }, () => true)).summary;
  }
  assert.match(await summary(exact), /JobOutOfGas\(1000\)\n.*relayerGas: true/);
  assert.doesNotMatch(await summary(raised), /gas/i);
  await recorder.write.setMode([MODES.burnGas, "0x"]);
  assert.match(await summary(await net.adapter("hyperlane", { ...options, address: FIRST })), /JobOutOfGas\(152000\)$/);
});

test("copies a satellite, and changes nothing for wrong options", async () => {
  const endpoint = await net.adapter("layerzero", { contracts: { sendLibrary: FIRST } });
  assert.deepEqual(await stateOf({ address: FIRST }), await stateOf(endpoint.contracts.sendLibrary));
  const height = await net.shards[0].getBlockNumber();
  await net.adapter("layerzero", { contracts: { sendLibrary: [FIRST, FIRST] } });
  const cases = [
    ["layerzero", { contracts: { executor: [SECOND, recorder.address] } }, /is in use/],
    ["layerzero", { contracts: { sendLibrary: FIRST }, address: SECOND }, /is in use/],
    ["layerzero", { contracts: { executor: SECOND, verifier: SECOND } }, /its own address/],
    ["layerzero", { contracts: { library: SECOND } }, /choose one of .*sendLibrary/],
    ["layerzero", { contracts: { executor: "0x12" } }, /40 hex digits/],
    ["layerzero", { contracts: [SECOND] }, /pass an object/],
    ["layerzero", { contracts: { executor: SECOND }, strict: false }, /leave out `strict: false`/],
    ["layerzero", { strict: "false" }, /true or false/],
    ["layerzero", { relayerGas: true }, /Only Hyperlane's jobs/],
    ["hyperlane", { relayerGas: 9 }, /true or false/],
    ["hyperlane", { relayerGas: true, strict: false }, /leave out `strict: false`/],
    ["hyperlane", { gas: 9 }, /names its own gas/],
    ["erc7786", { gas: 9, strict: false }, /leave out `strict: false`/],
    ["erc7786", { gas: 0 }, /from 1 to/],
    ["erc7786", { gas: 10_000_001 }, /from 1 to/],
  ];
  for (const [standard, options, message] of cases) await assert.rejects(net.adapter(standard, options), message);
  assert.equal(await net.shards[0].getBlockNumber(), height);
});
