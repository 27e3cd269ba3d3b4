// Recognizes the Outbox messages that carry a standard's message from an adapter to its twin.
import { getAbiItem, getContractAddress, isAddressEqual, size, slice, toFunctionSelector } from "viem";
import { adapterAbi } from "./adapter-code.js";

const ESCROW_CODE = "0x33ff";
const ARRIVE = toFunctionSelector(getAbiItem({ abi: adapterAbi, name: "arrive" }));
const PROCEED = toFunctionSelector(getAbiItem({ abi: adapterAbi, name: "proceed" }));

/** Return the id of the standard's message if an Outbox call is an adapter's `arrive` or `proceed`. Otherwise return null. */
export function carriedId({ sender, to, data }) {
  const isCarrier = [ARRIVE, PROCEED].includes(data.slice(0, 10)) && size(data) >= 36 && isAddressEqual(sender, to);
  return isCarrier ? slice(data, 4, 36) : null;
}

/** Return whether a carrier holds a part of the message. The other carriers only bring gas, so their loss is harmless. */
export const isPart = ({ data }) => data.startsWith(ARRIVE) && size(data) >= 68;

/** Return the number of a carrier's part. Each pair of shards numbers an adapter's parts from 0. */
export const partNumber = ({ data }) => BigInt(slice(data, 36, 68));

/** Return whether a carrier was delivered without effect. */
export const isLost = ({ noCode, receipt }) => noCode || receipt.status !== "success";

/** Return the address to which an adapter transfers the coins of the message `id`. */
export const escrowOf = (adapter, id) => getContractAddress({ opcode: "CREATE2", from: adapter, salt: id, bytecode: ESCROW_CODE });
