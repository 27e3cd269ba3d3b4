// Encodes the standards' parameters, and sets up the applications of src/, as support.py does.
import { after, afterEach, beforeEach } from "node:test";
import { readArtifact, startNetwork } from "shardnet-kit";
import { concat, getContract, keccak256, pad, parseEther, size, stringToHex, toHex, zeroAddress } from "viem";

export const COIN = parseEther("1");
export const STANDARDS = ["layerzero", "hyperlane", "erc7786"];
export const MODES = { accept: 0, revert: 1, burnGas: 2, callBack: 3 };
const JOB_GAS = 200_000;
const PROXY_ADMIN = `0x${"ad".repeat(20)}`;

export const built = (file, name = file) => readArtifact(`out/${file}.sol/${name}.json`);
const sized = (number, bytes) => toHex(number, { size: bytes });

/** Start a network for the tests of one file, and undo the changes of each test. */
export async function sharedNetwork(options) {
  const net = await startNetwork(options);
  let snapshot;
  beforeEach(async () => {
    snapshot = await net.snapshot();
  });
  afterEach(() => net.revert(snapshot));
  after(net.stop);
  return net;
}

/** Return LayerZero's options of type 3. */
export function lzOptions({ gas = JOB_GAS, value = 0, composeGas, dropTo, isOrdered } = {}) {
  const entries = [concat(["0x01", sized(gas, 16), value ? sized(value, 16) : "0x"])];
  if (dropTo) entries.push(concat(["0x02", sized(5, 16), pad(dropTo)]));
  if (composeGas) entries.push(concat(["0x03", sized(0, 2), sized(composeGas, 16)]));
  if (isOrdered) entries.push("0x04");
  return concat(["0x0003", ...entries.flatMap((entry) => ["0x01", sized(size(entry), 2), entry])]);
}

/** Send a text from account 0 on shard 0 to shard 1. ERC-7786 ignores `gas`, and Hyperlane ignores `value`. */
export async function send(adapter, to, text, { gas = JOB_GAS, value = 0n, ...options } = {}) {
  const { read, write } = adapter.on[0];
  const id = adapter.ids[1];
  const payload = stringToHex(text);
  if (adapter.standard === "hyperlane") {
    const message = [id, pad(to), payload, concat(["0x0001", sized(0, 32), sized(gas, 32), zeroAddress])];
    return write.dispatch(message, { value: adapter.strict ? await read.quoteDispatch(message) : 0n });
  }
  if (adapter.standard === "erc7786") return write.sendMessage([interoperable(id, to), payload, []], { value });
  const args = [[id, pad(to), payload, lzOptions({ gas, value, ...options }), false], zeroAddress];
  return write.send(args, { value: (await read.quote(args)).nativeFee });
}

export const interoperable = (chainId, address) => concat(["0x0001000003", sized(chainId, 3), "0x14", address]);
export const count = (recorder, text) => recorder.read.count([keccak256(stringToHex(text))]);

/** Deliver a held call without running it. */
export async function skipNextDelivery(net) {
  await net.failMessage(0, 1, "skip");
}

/** Deploy an OApp of account 0 on the basic endpoint of both shards, and make its instances peers. */
export async function wiredOapp(net, artifact, ...args) {
  const endpoint = await net.adapter("layerzero", { strict: false });
  const app = await net.deployEverywhere(artifact, { args: [endpoint.address, net.accounts[0].address, ...args] });
  for (const [shard, here] of app.on.entries()) await here.write.setPeer([endpoint.ids[1 - shard], pad(app.address)]);
  return app;
}

export async function sendOft(token, eid, to, options, compose, account) {
  const request = [eid, pad(to), COIN, COIN, options, compose, "0x"];
  const fee = await token.read.quoteSend([request, false]);
  return token.write.send([request, fee, zeroAddress], { value: fee.nativeFee, account });
}

/** Deploy published bytecode behind Hyperlane's proxy, and initialize it for account 0 without a hook or a security module. */
export async function hyperlaneRouter(net, version, name, shard, args, initial) {
  const published = (contract) => readArtifact(`published/${version}/${contract}.json`);
  const logic = await net.deploy(published(name), { args, shard, allowLoss: true }); // Only the proxy's owner matters.
  const { address } = await net.deploy(published("TransparentUpgradeableProxy"), { args: [logic.address, PROXY_ADMIN, "0x"], shard });
  const router = getContract({ address, abi: logic.abi, client: net.shards[shard] });
  await router.write.initialize([...initial, zeroAddress, zeroAddress, net.accounts[0].address]);
  return router;
}

/** Let the routers of shards 0 and 1 know each other. */
export async function enroll(mailbox, routers) {
  for (const [shard, here] of routers.entries()) {
    await here.write.enrollRemoteRouter([mailbox.ids[1 - shard], pad(routers[1 - shard].address)]);
    await here.write.setDestinationGas([mailbox.ids[1 - shard], BigInt(JOB_GAS)]);
  }
}
