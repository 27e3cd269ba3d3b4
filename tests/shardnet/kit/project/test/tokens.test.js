import assert from "node:assert/strict";
import { after, test } from "node:test";
import { inspect } from "node:util";
import { readArtifact, startNetwork } from "shardnet-kit";
import { parseEther } from "viem";

const net = await startNetwork({ shards: 3, args: ["--chain-id-base", "900"] });
after(net.stop);
const payer = await net.deployEverywhere(readArtifact("out/Payer.sol/Payer.json"));
const [alice, bob] = net.accounts;
const value = parseEther("0.1");

test("a contract sends the token", async () => {
  const token = await net.deployToken({ name: "Gold", supply: 1000n, holder: payer });
  const messages = await net.waitForMessages(await payer.on[0].write.pay([token.address, 1, bob.address, 300n], { value }));
  assert.deepEqual(messages.map(({ success }) => success), [true, true]);
  assert.deepEqual([await token.on[0].read.balanceOf([payer.address]), await token.on[1].read.balanceOf([bob.address])], [700n, 300n]);
  await assert.rejects(payer.on[0].write.pay([token.address, 1, bob.address, 701n], { value }), /ERC20InsufficientBalance/);
});

test("a contract sends an NFT", async () => {
  const nft = await net.deployNft({ home: 2, account: bob });
  await nft.on[2].write.mint([payer.address, "ipfs://stone"], { account: bob });
  await net.waitForMessages(await payer.on[2].write.give([nft.address, 0, alice.address, 1n], { value }));
  assert.equal(await nft.on[0].read.ownerOf([1n]), alice.address);
});

test("the payer gets a million tokens by default", async () => {
  assert.equal(await (await net.deployToken()).on[0].read.balanceOf([alice.address]), parseEther("1000000"));
});

test("wrong options are refused", async () => {
  await assert.rejects(net.deployToken({ home: 3 }), /the home shard does not exist/);
  await assert.rejects(net.deployToken({ symbol: "TOO LONG!" }), /the symbol is longer than 8 bytes/);
  await assert.rejects(net.deployToken({ holder: 1 }), /`holder` is not an address/);
  await assert.rejects(net.deployNft({ shard: 1 }), /no option `shard`/);
});

test("a supply that may have been rounded is refused", async () => {
  for (const supply of [1e24, 2 ** 53, 1.5, NaN]) await assert.rejects(net.deployToken({ supply }), /`supply` .* pass a bigint/);
  assert.equal(await (await net.deployToken({ supply: 2 ** 53 - 1 })).on[0].read.totalSupply(), 2n ** 53n - 1n);
});

test("a forgotten shard is explained, and the contract stays a plain object", async () => {
  assert.throws(() => payer.write.pay([]), /choose one, as in `.on\[0\].write`/);
  const adapter = await net.adapter("erc7786");
  assert.throws(() => adapter.read.pool(), /`.on\[0\].read`/);
  const plain = { address: payer.address, abi: payer.abi, on: payer.on };
  assert.deepEqual(await payer, plain);
  assert.equal(inspect(payer), inspect(plain));
  adapter.read = adapter.on[1].read;
  assert.ok(await adapter.read.pool() > 0n);
});

test("a contract's name in place of its artifact's path is explained", () => {
  for (const name of ["Payer", "Payer.sol"]) assert.throws(() => readArtifact(name), /pass the path .* "out\/Payer.sol\/Payer.json"/);
  assert.throws(() => readArtifact("out/Gone.sol/Gone.json"), /compile the contracts first/);
});
