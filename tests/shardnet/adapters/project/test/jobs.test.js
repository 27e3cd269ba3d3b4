// Waits for jobs, and holds, lists and runs them by hand.
import assert from "node:assert/strict";
import { test } from "node:test";
import { holdJobs, jobs, runJob } from "shardnet-kit/actions";
import { concat, createWalletClient, encodeFunctionData, http, zeroHash } from "viem";
import { COIN, MODES, STANDARDS, built, count, lzOptions, send, sharedNetwork, skipNextDelivery, wiredOapp } from "./support.js";

const net = await sharedNetwork({ adapters: STANDARDS.map((standard) => `${standard}:no-strict`) });
const [endpoint, mailbox, gateway] = await Promise.all(STANDARDS.map((standard) => net.adapter(standard, { strict: false })));
const recorder = await net.deploy(built("Recorder"), { shard: 1 });
const outcomes = async (hash) => (await net.waitForMessages(hash)).map(({ kind, success, reason }) => [kind, success, reason]);
const DONE = ["job", true, null];

test("a job stands for its parts, its coins and their refunds", async () => {
  for (const adapter of [endpoint, mailbox, gateway]) {
    const [job, ...others] = await net.waitForMessages(await send(adapter, recorder.address, "a".repeat(3000), { value: 5n }));
    assert.deepEqual([job.kind, job.success, job.source, job.destination, others], ["job", true, 0, 1, []]);
    assert.deepEqual([job.sender, job.to, job.amount], [adapter.address, recorder.address, adapter === mailbox ? 0n : 5n]);
  }
});

test("a failed job is a failure until a retry succeeds, whose compose job is followed", async () => {
  await recorder.write.setMode([MODES.revert, "0x"]);
  const hash = await send(endpoint, recorder.address, "compose!", { composeGas: 100_000, gas: 400_000 });
  const [failed] = await net.waitForMessages(hash);
  assert.deepEqual([failed.success, failed.reason, failed.error], [false, "Refused()", { name: "Refused", args: [] }]);
  assert.equal((await net.runJob((await net.jobs())[0])).reason, "Refused()");
  const [job] = await net.jobs();
  assert.deepEqual(job, {
    id: failed.id, state: "failed", functionName: "lzReceive", source: 0, destination: 1, reason: "Refused()", standard: "layerzero",
    adapter: endpoint.address, app: recorder.address, gas: 400_000n, value: 0n, failures: 2,
  });
  await recorder.write.setMode([MODES.accept, "0x"]);
  const retried = await net.runJob(job, { account: net.accounts[1] });
  assert.equal(retried.receipt.from, net.accounts[1].address.toLowerCase());
  assert.deepEqual(await outcomes(hash), [DONE, DONE]);
  assert.deepEqual(await outcomes(retried.receipt.transactionHash), [DONE, DONE]);
});

test("the adapter's own errors are decoded, and a retry can have more gas", async () => {
  const nobody = net.accounts[3].address;
  assert.deepEqual(await outcomes(await send(mailbox, recorder.address, "a", { gas: 5000 })), [["job", false, "JobOutOfGas(5000)"]]);
  assert.deepEqual(await outcomes(await send(mailbox, nobody, "a")), [["job", false, `NoCode(${nobody})`]]);
  const [job] = await net.jobs();
  await assert.rejects(net.runJob(job, { gas: 1 }), /JobGasTooLow/);
  await assert.rejects(net.runJob(job, { gas: -1 }), /whole number/);
  await assert.rejects(net.runJob(undefined), /needs a job/);
  assert.equal((await net.runJob(job, { gas: 200_000n })).success, true);
  await assert.rejects(net.runJob(job), /JobNotPending/);
});

test("an adapter's error is decoded when an application passes it on", async () => {
  const mirror = await wiredOapp(net, built("Apps", "RateMirror"), false);
  await net.shards[0].setBalance({ address: endpoint.address, value: 0n });
  await assert.rejects(mirror.on[0].write.publish([endpoint.ids[1], 1n, lzOptions({ gas: 1 })], { value: COIN }), /PoolEmpty\(uint256 needed/);
  await recorder.write.setMode([MODES.callBack, encodeFunctionData({ abi: mailbox.abi, functionName: "execute", args: [zeroHash, 0n] })]);
  assert.deepEqual(await outcomes(await send(mailbox, recorder.address, "a")), [["job", false, "JobRunning()"]]);
});

test("Solidity's texts and panics read as they do for a delivery", async () => {
  const word = (digits) => `0x${digits.padStart(64, "0")}`;
  const reverts = {
    no: concat(["0x08c379a0", word("20"), word("2"), `0x${"6e6f".padEnd(64, "0")}`]),
    "assert(false)": concat(["0x4e487b71", word("1")]),
    "0x12345678": "0x12345678",
    "reverted without a reason": "0x",
  };
  const address = `0x${"55".repeat(20)}`;
  for (const [reason, data] of Object.entries(reverts)) {
    // This code reverts with the bytes that follow it.
    await net.shards[1].setCode({ address, bytecode: concat(["0x600b380380600b5f395ffd", data]) });
    assert.deepEqual(await outcomes(await send(mailbox, address, "a")), [["job", false, reason]]);
  }
});

test("a job behind a failed one is blocked", async () => {
  await recorder.write.setMode([MODES.revert, "0x"]);
  await send(endpoint, recorder.address, "a", { isOrdered: true });
  const hash = await send(endpoint, recorder.address, "b", { isOrdered: true });
  assert.deepEqual(await outcomes(hash), [["job", false, "it waits for an earlier message of its sender"]]);
  assert.deepEqual((await net.jobs()).map(({ state }) => state), ["failed", "blocked"]);
});

test("held jobs run by hand in any order, also on plain viem clients", async () => {
  const own = net.shards.map(({ chain }) => createWalletClient({ chain, account: net.accounts[2], transport: http(), pollingInterval: 50 }));
  await holdJobs(own);
  const hash = await send(gateway, recorder.address, "a");
  await send(gateway, recorder.address, "b");
  await assert.rejects(net.waitForMessages(hash), /is held: call runJob or releaseJobs/);
  const held = await jobs(own);
  assert.deepEqual(held.map(({ state, functionName, reason }) => [state, functionName, reason]), Array(2).fill(["waiting", "receiveMessage", null]));
  assert.equal((await runJob(own, held[1])).success, true);
  assert.deepEqual([await count(recorder, "a"), await count(recorder, "b")], [0n, 1n]);
  await net.releaseJobs();
  assert.deepEqual([await count(recorder, "a"), await net.jobs(), await outcomes(hash)], [1n, [], [DONE]]);
});

test("a delivery fails if its job does", async () => {
  await recorder.write.setMode([MODES.revert, "0x"]);
  await net.holdMessages();
  await send(mailbox, recorder.address, "a");
  const { kind, success, reason } = await net.deliverMessage(0, 1);
  assert.deepEqual([kind, success, reason], ["call", false, "Refused()"]);
});

test("an undelivered job is a failure until its message is sent again", async () => {
  await net.holdMessages();
  const hash = await send(mailbox, recorder.address, "a".repeat(6000));
  assert.deepEqual(await net.jobs(), []);
  await skipNextDelivery(net);
  await skipNextDelivery(net);
  await net.releaseMessages();
  const [lost, ...others] = await net.waitForMessages(hash);
  assert.deepEqual([lost.kind, lost.success, others], ["job", false, []]);
  assert.match(lost.reason, /^its message is undelivered: \w/);
  const listed = await net.jobs();
  assert.deepEqual(listed.map(({ id, state, app }) => [id, state, app]), [[lost.id, "undelivered", null]]);
  assert.equal((await net.runJob(listed[0])).success, true);
  assert.deepEqual([await outcomes(hash), await net.jobs()], [[DONE], []]);
});

test("a message to a shard without the adapter is undelivered", async () => {
  await net.shards[1].setCode({ address: mailbox.address, bytecode: "0x" });
  const expected = ["job", false, "its message is undelivered: shard 1 lacks the adapter"];
  assert.deepEqual(await outcomes(await send(mailbox, recorder.address, "a")), [expected]);
  const [job] = await net.jobs();
  assert.equal(job.reason, "shard 1 lacked the adapter");
  assert.equal((await net.runJob(job)).reason, expected[2]);
});
