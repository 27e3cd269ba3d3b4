import { concat, encodeDeployData, getAddress, getContractAddress, isAddress, isHex, toHex } from "viem";
import { call, getCode, sendTransaction, waitForTransactionReceipt } from "viem/actions";
import { contractOn, explainingShards } from "./contracts.js";
import { decodeError, formatError, kitErrors } from "./errors.js";
import { findLoss } from "./stranded.js";
import { DEPLOYER } from "./system.js";

export function deployEverywhere(clients, artifact, options) {
  return deployOnShards(clients, [...clients.keys()], artifact, options);
}

export async function deploy(clients, artifact, { shard, ...options } = {}) {
  requireShard(clients, shard);
  return (await deployOnShards(clients, [shard], artifact, options)).on[shard];
}

export async function create(clients, artifact, { shard, args, value, account, libraries, errors = [] } = {}) {
  requireShard(clients, shard);
  const client = clients[shard];
  const passedOn = passedOnErrors(errors);
  const data = creationCode(artifact, args, libraries);
  try {
    const { contractAddress } = await sendAndWait(client, { account, data, value });
    return contractOn(clients, shard, getAddress(contractAddress), [...artifact.abi, ...passedOn]);
  } catch (cause) {
    const sender = account ?? client.account;
    throw deploymentError(shard, await constructorError(client, artifact.abi, passedOn, data, value, sender?.address ?? sender), cause);
  }
}

export function requireShard(clients, shard) {
  if (!Number.isInteger(shard) || !clients[shard]) {
    throw new Error(`There is no shard ${shard}: pass \`shard\`, a number from 0 to ${clients.length - 1}.`);
  }
}

/** Return the errors that a contract may pass on from others, such as Outbox's FeeShort, but that its own ABI lacks. */
export function passedOnErrors(errors) {
  return [...kitErrors, ...errors].filter(({ type }) => type === "error");
}

async function sendAndWait(client, transaction) {
  const hash = await sendTransaction(client, transaction);
  const receipt = await waitForTransactionReceipt(client, { hash });
  if (receipt.status !== "success") throw new Error(`The transaction ${hash} reverted.`);
  return receipt;
}

function deploymentError(shard, reason, cause) {
  return new Error(`The deployment failed on shard ${shard}: ${reason ?? cause.shortMessage ?? cause.message}`, { cause });
}

async function deployOnShards(clients, shards, artifact, { args, salt, value, account, libraries, errors = [], allowLoss } = {}) {
  const { abi } = artifact;
  const passedOn = passedOnErrors(errors);
  const code = creationCode(artifact, args, libraries);
  const word = toHex(salt === undefined ? await freeSalt(clients, code) : BigInt(salt), { size: 32 });
  const address = createdAddress(code, word);
  const data = concat([word, code]);
  const codes = await Promise.all(shards.map((shard) => getCode(clients[shard], { address })));
  const missing = shards.filter((_, index) => !codes[index]);
  if (!allowLoss) await Promise.all(missing.map((shard) => requireNoLoss(clients[shard], shard, account, data, value)));
  const deployments = missing.map(async (shard) => {
    const client = clients[shard];
    try {
      await sendAndWait(client, { account, to: DEPLOYER, data, value });
    } catch (cause) {
      throw deploymentError(shard, await constructorError(client, abi, passedOn, code, value, DEPLOYER), cause);
    }
  });
  // Wait for all shards even if one fails, so that no transaction arrives after the caller has moved on.
  const failed = (await Promise.allSettled(deployments)).find(({ status }) => status === "rejected");
  if (failed) throw failed.reason;
  return explainingShards({ address, abi, on: clients.map((_, shard) => contractOn(clients, shard, address, [...abi, ...passedOn])) });
}

/** Throw if the constructor would leave something with the deployer, or depends on `tx.origin`. `data` calls the deployer. */
async function requireNoLoss(client, shard, account, data, value) {
  const sender = account ?? client.account;
  const call = { from: sender?.address ?? sender, to: DEPLOYER, data, value: toHex(value ?? 0n) };
  const problem = await findLoss(client, call).catch((cause) => {
    throw deploymentError(shard, `its constructor cannot be simulated: ${cause.details ?? cause.message}`, cause);
  });
  if (!problem) return;
  const remedy = "take your account as a constructor argument instead, or pass `allowLoss: true`";
  throw new Error(`The constructor ${problem}: ${remedy}.`);
}

/** Return the linked creation code of an artifact, followed by the constructor's arguments. */
function creationCode(artifact, args = [], libraries = {}) {
  const { abi } = artifact, field = artifact.bytecode ?? (artifact.evm ?? artifact.data)?.bytecode ?? artifact.deploymentBytecode ?? artifact.bin;
  const unlinked = field?.object ?? field?.bytecode ?? field;
  if (!Array.isArray(abi) || typeof unlinked !== "string") {
    throw new Error("The artifact needs `abi` and `bytecode`: pass one contract of forge, Hardhat, solc, Vyper, Remix or Ape.");
  }
  const code = `0x${linked(unlinked.replace(/^0x/, ""), field.linkReferences ?? artifact.linkReferences ?? {}, libraries)}`;
  if (!isHex(code) || code === "0x") throw new Error("The artifact has no creation code: pass a contract that is not abstract or an interface.");
  const wanted = abi.find(({ type }) => type === "constructor")?.inputs.length ?? 0;
  if (args.length !== wanted) throw new Error(`The constructor takes ${wanted} arguments, but \`args\` has ${args.length}.`);
  return encodeDeployData({ abi, bytecode: code, args });
}

/** Replace the placeholders in hex code with the addresses in `libraries`, which are keyed by `NAME` or `SOURCE:NAME`. */
function linked(code, references, libraries) {
  return code.replace(/__.{36}__/g, (placeholder, at) => {
    const known = Object.entries(references).flatMap(([source, names]) => Object.entries(names).map(([name, places]) => ({ source, name, places })));
    const { source, name = placeholder } = known.find(({ places }) => places.some(({ start }) => 2 * start === at)) ?? {};
    const library = libraries[`${source}:${name}`] ?? libraries[name], address = library?.address ?? library;
    if (!isAddress(address ?? "")) throw new Error(`The artifact needs the library ${name}: deploy it first, and pass its address in \`libraries\`.`);
    return address.slice(2).toLowerCase();
  });
}

function createdAddress(bytecode, salt) {
  return getContractAddress({ opcode: "CREATE2", from: DEPLOYER, salt, bytecode });
}

/** Return the first salt whose address has no code on any shard. */
async function freeSalt(clients, code) {
  for (let salt = 0n; ; salt++) {
    const address = createdAddress(code, toHex(salt, { size: 32 }));
    const codes = await Promise.all(clients.map((client) => getCode(client, { address })));
    if (!codes.some(Boolean)) return salt;
  }
}

/** Return why the constructor reverts, or null. The deployer drops revert data, so this runs the constructor without it. */
async function constructorError(client, abi, passedOn, data, value, sender) {
  try {
    await call(client, { account: sender, data, value, stateOverride: value ? [{ address: sender, balance: value }] : undefined });
    return null;
  } catch (failure) {
    const advice = failure.walk?.((each) => each?.advice)?.advice;
    if (advice) return `${failure.details}: ${advice}`;
    if (/^max (init)?code size exceeded/.test(failure.details)) return failure.details;
    const output = failure.walk?.((each) => isHex(each.data))?.data;
    const error = decodeError(abi, output) ?? decodeError(passedOn, output);
    return error && `the constructor reverted with ${formatError(error)}`;
  }
}
