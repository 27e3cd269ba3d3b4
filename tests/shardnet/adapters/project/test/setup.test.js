// Deploys and places adapters on a network that starts without any.
import assert from "node:assert/strict";
import { test } from "node:test";
import { startNetwork } from "shardnet-kit";
import { getContractAddress, pad } from "viem";
import { COIN, built, interoperable, send, sharedNetwork } from "./support.js";

const MAINNET_ENDPOINT = "0x1a44076050125825900e736c501f859c50fE728c";
const net = await sharedNetwork();
const recorder = await net.deploy(built("Recorder"), { shard: 1 });

async function assertDelivers(adapter) {
  const messages = await net.waitForMessages(await send(adapter, recorder.address, "a"));
  assert.deepEqual(messages.map(({ kind, success }) => [kind, success]), [["job", true]]);
}

test("deploys and funds an adapter once", async () => {
  await assert.rejects(net.holdJobs(), /call adapter\(\) first/);
  assert.deepEqual(await net.jobs(), []);
  const gateway = await net.adapter("erc7786");
  assert.deepEqual(gateway.ids, net.shards.map(({ chain }) => chain.id));
  assert.equal(await gateway.on[1].read.pool(), 100n * COIN);
  await assertDelivers(gateway);
  const height = await net.shards[0].getBlockNumber();
  assert.equal((await net.adapter("erc7786")).address, gateway.address);
  assert.equal(await net.shards[0].getBlockNumber(), height);
});

test("places an adapter at a hard-coded address with ids", async () => {
  const endpoint = await net.adapter("layerzero", { address: MAINNET_ENDPOINT.toLowerCase(), ids: [30101, 30110] });
  assert.deepEqual([endpoint.address, endpoint.ids, await endpoint.on[1].read.eid()], [MAINNET_ENDPOINT, [30101, 30110], 30110]);
  await assertDelivers(endpoint);
  await assertDelivers(await net.adapter("hyperlane", { ids: [1, 42161] }));
  assert.equal((await net.adapter("layerzero")).address, MAINNET_ENDPOINT);
  await assert.rejects(net.adapter("layerzero", { address: MAINNET_ENDPOINT, ids: [1, 2] }), /has other endpoint ids/);
});

test("the default mailbox rejects an unpaid message, and the basic one accepts it", async () => {
  const dispatch = (mailbox) => mailbox.on[0].write.dispatch([mailbox.ids[1], pad(recorder.address), "0x"]);
  await assert.rejects(dispatch(await net.adapter("hyperlane", { address: MAINNET_ENDPOINT })), /insufficient interchain gas payment/);
  const sent = await dispatch(await net.adapter("hyperlane", { ids: [1, 10], strict: false }));
  assert.deepEqual((await net.waitForMessages(sent)).map(({ kind }) => kind), ["job"]);
});

test("rejects a wrong placement, and changes nothing", async () => {
  const endlessLoop = `0x${"55".repeat(20)}`;
  await net.shards[0].setCode({ address: endlessLoop, bytecode: "0x5b5f56" });
  const cases = [
    ["ccip", {}, /choose one of layerzero, hyperlane, erc7786/],
    ["layerzero", { address: "0x12" }, /40 hex digits/],
    ["layerzero", { address: `0x${"0".repeat(36)}5a01` }, /reserved/],
    ["layerzero", { address: recorder.address }, /is in use/],
    ["layerzero", { address: endlessLoop }, /is in use/],
    ["layerzero", { ids: [7, 7] }, /different numbers/],
    ["hyperlane", { ids: [0, 1] }, /different numbers/],
    ["hyperlane", { ids: [1] }, /one for each shard/],
    ["erc7786", { ids: [1, 2] }, /--chain-id/],
  ];
  for (const [standard, options, message] of cases) await assert.rejects(net.adapter(standard, options), message);
  assert.equal(await net.shards[0].getCode(recorder), undefined);
  await assert.rejects(startNetwork({ adapters: [{ standard: "layerzero" }] }), /as a string/);
  await assert.rejects(startNetwork({ adapters: "ccip" }), /no adapter for 'ccip'/);
});

test("creates bridges that name each other, and explore decodes the error of a contract that they call", async () => {
  const gateway = await net.adapter("erc7786");
  const [owner, stranger] = net.accounts;
  const account = net.accounts[5];
  const twin = getContractAddress({ from: account.address, nonce: 0n });
  const linksTo = (shard) => [{ gateway: gateway.address, counterpart: interoperable(gateway.ids[shard], twin) }];
  const token = await net.deploy(built("Tokens", "PlainToken"), { shard: 0, args: [owner.address] });
  const lockbox = await net.create(built("Tokens", "Lockbox"), { shard: 0, args: [token.address, linksTo(1)], account });
  const wrapped = await net.create(built("Tokens", "WrappedToken"), { shard: 1, args: [linksTo(0)], account });
  assert.deepEqual([lockbox.address, wrapped.address], [twin, twin]);
  await assert.rejects(net.create(built("Tokens", "WrappedToken"), { shard: 1, args: [[...linksTo(0), ...linksTo(0)]] }), /LinkAlreadyRegistered/);

  const bridges = () => lockbox.write.crosschainTransfer([interoperable(gateway.ids[1], owner.address), 1n], { account: stranger });
  const users = { stranger: [{ name: "bridges", run: bridges, shard: 0 }] };
  await assert.rejects(net.explore(users, () => true), /Every step reverts.*which reverts: ERC20InsufficientAllowance\(/s);
});
