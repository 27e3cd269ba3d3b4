// Sends the calls of a JSON file, forces their failures in the kit, and prints what test_failures.py compares.
import { readFileSync } from "node:fs";
import { connect } from "shardnet-kit";

const { url, app, watched, cases } = JSON.parse(readFileSync("argument.json", "utf8"));
const network = await connect(url);
const outcomes = [];
for (const { data, value, failures } of cases) {
  const snapshot = await network.snapshot();
  await network.holdMessages();
  await network.shards[0].sendTransaction({ to: app, data, value: BigInt(value), gas: 1_000_000n });
  const messages = [];
  for (let held = await network.heldMessages(); held.length; held = await network.heldMessages()) {
    const { source, destination, kind, data: input } = held[0];
    const failure = failures[kind];
    const message = await (failure ? network.failMessage(source, destination, failure) : network.deliverMessage(source, destination));
    const { status, gasUsed, logs } = message.receipt;
    messages.push([kind, input, message.success, message.reason, status === "success", Number(gasUsed), logs.map((log) => log.topics)]);
  }
  const read = (action) => Promise.all(network.shards.flatMap(action));
  const balances = await read((shard) => watched.map(async (address) => String(await shard.getBalance({ address }))));
  const counts = await read(async (shard) => Number(await shard.getStorageAt({ address: app, slot: "0x0" })));
  outcomes.push({ messages, balances, counts });
  await network.revert(snapshot);
}
console.log(JSON.stringify(outcomes));
