// Decides when a search names the option `relayerGas`, as shardnet.client.adapters.relayer_gas does in Python.
import { adapterArtifact } from "./adapter-code.js";
import { rpc } from "./rpc.js";

const OPTION = 'adapter("hyperlane", { strict: true, relayerGas: true })';

/** Return the hint if a job ran out of gas in a mailbox without the option, and otherwise null. */
export async function gasHint(client, adapter, reason) {
  if (!reason?.startsWith("JobOutOfGas(")) return null;
  const code = await rpc(client, "eth_getCode", adapter, "latest");
  if (![false, true].some((isStrict) => code === adapterArtifact("hyperlane", isStrict).deployedBytecode)) return null;
  return `A job ran out of gas. Hyperlane's relayer may give more gas: to model that, use the mailbox of ${OPTION}.`;
}
