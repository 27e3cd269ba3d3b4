import assert from "node:assert/strict";
import { after, test } from "node:test";
import { OUTBOX, outboxAbi, startNetwork } from "shardnet-kit";
import { parseAbi, parseEther } from "viem";

const net = await startNetwork();
after(net.stop);
// The code reverts with the selector 0x42966c68, which both errors have.
const bytecode = "0x6b6342966c685f526024601cfd5f52600c6014f3";

test("a contract keeps its ABI when another shard gets another contract at its address", async () => {
  const { address } = await net.create({ abi: parseAbi(["error burn(uint256)"]), bytecode }, { shard: 1 });
  const other = await net.create({ abi: parseAbi(["error collate_propagate_storage(bytes16)"]), bytecode }, { shard: 0 });
  assert.equal(other.address, address);
  const reasons = [];
  for (const [source, client] of net.shards.entries()) {
    const args = [1 - source, address, 0n, 50_000n, address, "0x"];
    const hash = await client.writeContract({ address: OUTBOX, abi: outboxAbi, functionName: "send", args, value: parseEther("1") });
    reasons.push((await net.waitForMessages(hash))[0].error?.name);
  }
  assert.deepEqual(reasons, ["burn", "collate_propagate_storage"]);
});
