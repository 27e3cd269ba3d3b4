import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { readArtifact, startNetwork } from "shardnet-kit";
import { parseEther } from "viem";

const net = await startNetwork();
const [till, shop] = (await net.deployEverywhere(readArtifact("out/Tickets.sol/Tickets.json"))).on;
let snapshot;
beforeEach(async () => (snapshot = await net.snapshot()));
afterEach(() => net.revert(snapshot));

const account = net.accounts[1];
const buy = async (count, coins) => net.waitForMessages(await till.write.buy([count], { account, value: parseEther(coins) }));
const spent = async () => parseEther("10000") - (await net.shards[0].getBalance(account));

test("buys on one shard and holds on the other", async () => {
  const [call] = await buy(2n, "2.1");
  assert.equal(await shop.read.ticketsOf([account.address]), 2n);
  assert.equal(await till.read.orders([call.id]), 2);
});

test("refunds an order that is sold out", async () => {
  await buy(2n, "2.1");
  const [call] = await buy(2n, "2.1");
  assert.equal(call.reason, "SoldOut(2, 1)");
  assert.equal(await till.read.orders([call.id]), 3);
  assert.ok((await spent()) < parseEther("2.01"));
});

test("pays for a returned ticket", async () => {
  await buy(1n, "1.1");
  await net.waitForMessages(await till.write.giveBack([1n], { account, value: parseEther("0.1") }));
  assert.equal(await shop.read.sold(), 0n);
  assert.ok((await spent()) < parseEther("0.01"));
});
