import { createTestClient, http, parseEther, publicActions, walletActions, webSocket } from "viem";
import { localhost } from "viem/chains";
import { expect, inject, test } from "vitest";

const STRANGER = "0x5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c";

function connect(transport) {
  return createTestClient({ mode: "anvil", chain: localhost, transport, pollingInterval: 50 }).extend(publicActions).extend(walletActions);
}
const [first, second] = [1, 2].map((key) => connect(http(`${inject("url")}/${key}`, { timeout: 240_000, retryCount: 0 })));

test("the launcher's options reach the chain", async () => {
  const [address] = await first.getAddresses();
  expect(await first.getChainId()).toBe(1337);
  expect(await first.getBalance({ address })).toBe(parseEther("500"));
  expect((await first.getBlock()).baseFeePerGas).toBe(0n);
});

test("each key has a chain of its own", async () => {
  const [account] = await first.getAddresses();
  const hash = await first.sendTransaction({ account, to: STRANGER, value: 5n });
  expect((await first.waitForTransactionReceipt({ hash })).status).toBe("success");
  expect([await first.getBalance({ address: STRANGER }), await second.getBalance({ address: STRANGER })]).toEqual([5n, 0n]);
});

test("a revert undoes a stranger's transaction", async () => {
  const id = await second.snapshot();
  await second.sendTransaction({ account: STRANGER, to: STRANGER, gasPrice: 0n });
  expect(await second.getTransactionCount({ address: STRANGER })).toBe(1);
  await second.revert({ id });
  expect(await second.getTransactionCount({ address: STRANGER })).toBe(0);
});

test("a WebSocket passes through the proxy", async () => {
  const client = connect(webSocket(`${inject("url").replace("http", "ws")}/1`, { reconnect: false, timeout: 240_000 }));
  expect(await client.getBalance({ address: STRANGER })).toBe(5n);
  (await client.transport.getRpcClient()).close();
});

test("a restart gives a new chain", async () => {
  expect((await fetch(`${inject("url")}/1/restart`)).status).toBe(200);
  expect(await first.getBalance({ address: STRANGER })).toBe(0n);
});
