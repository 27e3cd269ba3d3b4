import { Instance, Server } from "prool";

/** Starts prool's proxy, which launches one chain for each number in a URL's path. */
export default async function setup({ provide }) {
  const instance = Instance.anvil(
    { binary: "shardnet-anvil", chainId: 1337, balance: 500, blockBaseFeePerGas: 0, hardfork: "Prague", autoImpersonate: true },
    { timeout: 240_000 },
  );
  const server = Server.create({ instance, host: "127.0.0.1" });
  const stop = await server.start();
  provide("url", `http://127.0.0.1:${server.address().port}`);
  return stop;
}
