// Reads many numbers from a contract with one `eth_call`. Mirrors shardnet.client.api.views, which has the program's instructions.
import { concat, pad, size, slice, toHex } from "viem";
import { rpc } from "./rpc.js";

const READER = "0xefdff8743e4a85d778c009d78db9b8a65852111b";
const PROGRAM = "0x5f60205b368110156032576020810190358082843760208382815f355afa15603657013d60201860325790602001906003565b505ff35b5f5ffd";

/** Return the results of a contract's view functions as bigints, given their call data. Return null if a result is not one word. */
export async function readNumbers(client, address, calls, gas) {
  const data = concat([pad(address), ...calls.flatMap((call) => [toHex(size(call), { size: 32 }), call])]);
  const output = await rpc(client, "eth_call", { to: READER, gas: toHex(gas), data }, "latest", { [READER]: { code: PROGRAM } });
  return size(output) === 32 * calls.length ? calls.map((_, index) => BigInt(slice(output, 32 * index, 32 * index + 32))) : null;
}
