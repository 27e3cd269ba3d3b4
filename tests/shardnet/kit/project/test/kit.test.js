import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { OUTBOX, connect, outboxAbi, readArtifact, startNetwork } from "shardnet-kit";
import * as actions from "shardnet-kit/actions";
import { encodeFunctionData, keccak256, parseEther, zeroHash } from "viem";

const net = await startNetwork({ shards: 3, args: ["--no-settle", "--chain-id-base", "900"] });
after(net.stop);
const [Probe, Picky] = ["Probe", "Picky"].map((name) => readArtifact(`out/Probe.sol/${name}.json`));
const probe = await net.deployEverywhere(Probe);
const value = parseEther("1");
const data = (functionName, ...args) => encodeFunctionData({ abi: probe.abi, functionName, args });
const tell = async (to, call) => net.waitForMessages(await probe.on[0].write.tell([1, to, call, 0n], { value }));

test("follows messages that deliveries send", async () => {
  const transfer = encodeFunctionData({ abi: outboxAbi, functionName: "transfer", args: [2, probe.address] });
  const hash = await probe.on[0].write.ask([1, probe.address, data("run", OUTBOX, 5n, transfer), 5n, 100_000n], { value });
  const messages = await (await connect(`${net.url}/shard/2`)).waitForMessages(hash);
  assert.deepEqual(messages.map((each) => [each.kind, each.source, each.destination, each.success]), [
    ["call", 0, 1, true], ["transfer", 1, 2, true], ["result", 1, 0, true],
  ]);
  assert.equal(await net.shards[2].getBalance(probe), 5n);
});

test("reports reasons as printable text", async () => {
  const [call, refund] = await tell(probe.address, data("refuse", "a\u001b\u009b"));
  assert.deepEqual([call.reason, call.error.args, refund.kind], ['Refused("a\\u001b\\u{9b}")', ["a\u001b\u009b"], "refund"]);
  assert.equal((await tell(probe.address, data("demand", "too\nlate")))[0].reason, "too\\u{a}late");
  // This connection has deployed nothing, so it knows the error only from the project's artifacts.
  const refused = await probe.on[0].write.tell([1, probe.address, data("refuse", "no"), 0n], { value });
  assert.equal((await (await connect(net.url)).waitForMessages(refused))[0].reason, 'Refused("no")');
  assert.equal((await tell(probe.address, data("spin")))[0].reason, "out of gas");
  assert.equal((await tell(probe.address, data("run", probe.address, 0n, data("spin"))))[0].reason, "out of gas in an inner call");
  assert.equal((await tell(net.accounts[2].address, "0x01"))[0].noCode, true);
});

test("says that an inner call of a local call or send ran out of gas", async () => {
  const args = [probe.address, 0n, data("returnBytes", 2n ** 40n)], { simulate, write } = probe.on[0];
  for (const attempt of [() => simulate.run(args), () => write.run(args), () => write.run(args, { account: net.accounts[1].address })]) {
    await assert.rejects(attempt, (error) => /out of gas in an inner call/.test(error.shortMessage) && error.walk().code === 3);
  }
  await assert.rejects(simulate.run([probe.address, 0n, "0x01"]), ({ shortMessage }) => shortMessage.endsWith("reverted."));
});

test("forks a shard of another network", async () => {
  const forked = await startNetwork({ fork: `1=${net.url}/shard/2` });
  try {
    assert.deepEqual((await Promise.all(forked.shards.map((shard) => shard.getCode(probe)))).map(Boolean), [false, true]);
    const chainIds = await Promise.all(forked.shards.map((shard) => shard.getChainId()));
    assert.deepEqual([chainIds, forked.shards.map(({ chain }) => chain.id)], [[901, 902], [901, 902]]);
  } finally {
    await forked.stop();
  }
});

test("deploys again only without a salt", async () => {
  assert.equal((await net.deployEverywhere(Probe, { salt: "0x00" })).address, probe.address);
  const other = await connect(net.url);
  assert.deepEqual(other.accounts.map(({ address }) => address), net.accounts.map(({ address }) => address));
  const deploy = () => other.deployEverywhere(Picky, { args: [2n], value: 3n, account: other.accounts[3] });
  const single = await other.deploy(Picky, { shard: 1, args: [4n] });
  assert.deepEqual((await Promise.all(net.shards.map((shard) => shard.getCode(single)))).map(Boolean), [false, true, false]);
  await assert.rejects(other.deploy(Picky, { shard: 3, args: [4n] }), /no shard 3: pass `shard`, a number from 0 to 2/);
  const [first, second] = [await deploy(), await deploy()];
  assert.notEqual(first.address, second.address);
  assert.equal(await net.shards[2].getBalance(second), 3n);
});

test("links libraries", async () => {
  const [Low, High, Linked] = ["Low", "High", "Linked"].map((name) => readArtifact(`out/Linked.sol/${name}.json`));
  await assert.rejects(net.deployEverywhere(High), /needs the library Low: deploy it first/);
  const low = await net.deployEverywhere(Low);
  const high = await net.deployEverywhere({ abi: High.abi, evm: { bytecode: High.bytecode } }, { libraries: { Low: low } });
  const linked = await net.deployEverywhere(Linked, { libraries: { "src/Linked.sol:High": high.address, Low: low } });
  assert.equal(await linked.on[2].read.sum(), 21n);
});

test("explains mistakes", async () => {
  await assert.rejects(net.deployEverywhere(Picky, { args: [3n] }), /shard 0: the constructor reverted with Odd\(3\)/);
  const tooLarge = { abi: [], bytecode: "0x620100015ff3" }; // 64 KiB and one byte, which no hard fork allows
  await assert.rejects(net.deployEverywhere(tooLarge), /shard 0: max code size exceeded: .*--code-size-limit/);
  await assert.rejects(net.create(tooLarge, { shard: 1 }), /shard 1: max code size exceeded: .*--code-size-limit/);
  await assert.rejects(net.deployEverywhere(Picky), /takes 1 arguments/);
  await assert.rejects(net.deployEverywhere(readArtifact("out/IOutbox.sol/IOutbox.json")), /no creation code/);
  await assert.rejects(net.waitForMessages(zeroHash, { timeoutMs: 0 }), /No shard has mined/);
  await assert.rejects(net.waitForMessages(await probe.on[1].write.twinOnly({ gas: 100_000n })), /reverted on shard 1/);
  await assert.rejects(probe.on[0].write.tell([1, probe.address, "0x", 0n]), /FeeShort\(uint256 fee\)/);
  await assert.rejects(net.revert("0xffff"), /is gone/);
  await assert.rejects(startNetwork({ command: "./missing" }), /`.\/missing` was not found: put shardnet on the PATH/);
  await assert.rejects(startNetwork({ shards: 0 }), /did not start: .*--shards/);
  assert.throws(() => readArtifact("missing.json"), /does not exist: compile/);
});

test("sends nothing to a shard that lacks the contract", async () => {
  const snapshot = await net.snapshot();
  const gone = await net.deployEverywhere(Probe, { salt: 77 });
  await net.revert(snapshot);
  const args = [1, gone.address, "0x", 0n];
  await assert.rejects(gone.on[0].simulate.tell(args, { value }), /Shard 0 has no contract at .*: deploy it again/);
  await net.deploy(Probe, { shard: 1, salt: 77 });
  await assert.rejects(gone.on[0].write.tell(args, { value }), /nothing was sent: call it on shard 1/);
  assert.equal(await net.shards[0].getBalance(gone), 0n);
});

test("gives a held message the input of its delivery as data", async () => {
  await net.holdMessages();
  const hash = await probe.on[0].write.ask([1, probe.address, data("note"), 0n, 100_000n], { value });
  for (const kind of ["call", "result"]) {
    await assert.rejects(net.waitForMessages(hash), /is held/);
    const [held] = await net.heldMessages();
    await net.deliverMessage(held.source, held.destination);
    const { input } = await net.shards[held.destination].getTransaction({ hash: held.id });
    assert.deepEqual([held.kind, held.data], [kind, input]);
  }
  await net.releaseMessages();
});

test("fails a held call and its callback", async () => {
  await net.holdMessages();
  const counts = () => Promise.all(probe.on.map((each) => each.read.count()));
  const before = await counts();
  for (const [failure, reason, gas] of [["skip", /^not run: /, [21_000n, 21_000n]], ["out-of-gas", /^out of gas$/, [200_000n, 100_000n]]]) {
    await probe.on[0].write.ask([1, probe.address, data("note"), 0n, 100_000n], { value });
    const failed = [await net.failMessage(0, 1, failure), await net.failMessage(1, 0, failure)];
    assert.deepEqual(failed.map((each) => [each.kind, each.success, each.receipt.gasUsed]), [["call", false, gas[0]], ["result", false, gas[1]]]);
    for (const each of failed) assert.match(each.reason, reason);
  }
  assert.deepEqual(await counts(), before);
  await net.releaseMessages();
});

test("rejects a build that is older than its source", async (context) => {
  const { mock } = context.mock.method(process, "emitWarning", () => {});
  const home = process.cwd(), copy = mkdtempSync(join(tmpdir(), "stale-")), path = "out/Probe.sol/Picky.json";
  context.after(() => { process.chdir(home); rmSync(copy, { recursive: true }); });
  for (const name of [path, "src"]) cpSync(name, join(copy, name), { recursive: true });
  cpSync(path, join(copy, "old/Picky.json"));
  process.chdir(copy);
  writeFileSync("src/Probe.sol", readFileSync("src/Probe.sol", "utf8").replaceAll("\n", "\r\n"));
  readArtifact(path);
  writeFileSync("src/Probe.sol", "// edited");
  await net.deploy(readArtifact("old/Picky.json"), { shard: 0, args: [2n] });
  const error = { message: "The build of Picky is out of date, because src/Probe.sol has changed: run `forge build`." };
  assert.throws(() => readArtifact(path), error);
  const imported = JSON.parse(readFileSync(path)), options = { shard: 0, args: [2n] };
  for (const name of ["create", "deploy", "deployEverywhere"]) {
    await assert.rejects(net[name](imported, options), error);
    await assert.rejects(actions[name](net.shards, imported, options), error);
  }
  assert.equal(mock.callCount(), 0);
  cpSync("out", "previous", { recursive: true });
  await net.deploy(readArtifact("previous/Probe.sol/Picky.json"), options);
  assert.deepEqual(mock.calls.map((call) => call.arguments), [[error.message, "StaleBuildWarning"]]);
  // After a new build with the same code, the imported copy is as good as the new artifact.
  const rebuilt = structuredClone(imported);
  rebuilt.metadata.sources["src/Probe.sol"].keccak256 = keccak256(readFileSync("src/Probe.sol"));
  writeFileSync(path, JSON.stringify(rebuilt));
  await net.deploy(imported, options);
});

for (const ending of ["", 'process.kill(process.pid, "SIGKILL")']) {
  test(`leaves no process behind after ${ending || "a forgotten stop()"}`, { timeout: 240_000 }, async ({ signal }) => {
    const script = `import { startNetwork } from "shardnet-kit"; console.log((await startNetwork()).url); ${ending}`;
    const url = spawnSync(process.execPath, ["--input-type=module", "-e", script], { encoding: "utf8", timeout: 240_000 }).stdout.trim();
    assert.match(url, /^http:/);
    while (await connect(url, { accounts: [] }).catch(() => null)) await sleep(200, null, { signal });
  });
}
