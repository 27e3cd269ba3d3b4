// Runs the steps of several users and their messages in the orders that a network could choose, and reports the shortest that fails.
import { hexToNumber, keccak256, slice, stringToHex } from "viem";
import { heldMessages, holdMessages } from "./holding.js";
import { OrderRun } from "./order-run.js";
import { OrderTree } from "./order-tree.js";

export class OrderFailed extends Error {
  name = "OrderFailed";

  constructor(exploration, { moves, lines, failure }) {
    const replay = moves.join(","), numbered = lines.map((line, at) => `  ${at + 1}. ${line}`);
    const ending = [`Then: ${failure.name}: ${failure.message.trim()}`, `Repeat it with replay: ${JSON.stringify(replay)}`];
    super([exploration.summary, "Shortest failing order:", ...numbered, ...ending].join("\n"), { cause: failure });
    Object.assign(this, { exploration, lines, replay });
  }
}

export async function explore(clients, users, invariant, { ordersMax = 100, seed = 0, replay, ...options } = {}) {
  validate(clients, users, invariant, ordersMax);
  const request = (method, ...params) => clients[0].request({ method, params });
  if (!await request("dev_getAutomine") || await request("dev_getIntervalMining")) {
    throw new Error("explore() cannot run with manual or interval mining: use shardnet dev with automine and without --block-time.");
  }
  const snapshot = await request("evm_snapshot"), isReplay = replay !== undefined;
  let run, orders, isComplete;
  try {
    await holdMessages(clients);
    // A search would bury its report under thousands of transactions, so only a replay prints them.
    await request("anvil_setLoggingEnabled", isReplay);
    run = new OrderRun(clients, new Map(Object.entries(users)), await heldMessages(clients), { ...options, invariant });
    [orders, isComplete] = isReplay ? [[await runReplay(run, replay)], false] : await search(run, ordersMax, seed);
  } finally {
    await request("evm_revert", snapshot);
    await request("anvil_setLoggingEnabled", true);
  }
  const failed = orders.filter(({ failure }) => failure).sort((a, b) => a.moves.length - b.moves.length);
  const scope = isComplete ? "all that are distinct" : isReplay ? "a replay" : `not all: raise ordersMax or change seed: ${seed}`;
  const summary = [
    `Ran ${orders.length} order${orders.length === 1 ? "" : "s"} (${scope}), and ${failed.length || "none"} failed.`,
    ...[...run.reverts.values()].filter(Boolean).map((line) => `In every order, ${line}`),
  ].join("\n");
  const exploration = { orders: orders.length, isComplete, summary };
  if (failed.length) throw new OrderFailed(exploration, failed[0]);
  console.log(summary);
  return exploration;
}

function validate(clients, users, invariant, ordersMax) {
  if (!(ordersMax >= 1)) throw new RangeError("ordersMax must be at least 1.");
  if (typeof invariant !== "function") throw new TypeError("Pass the invariant as a function, after the users.");
  for (const [user, steps] of Object.entries(users)) {
    if (!Array.isArray(steps) || !steps.every((step) => typeof step?.run === "function" && step.name)) {
      throw new TypeError('`users` has the wrong type: give a list of steps for each user, as in { alice: [{ name: "pays", run: pay }] }.');
    }
    if (!/^[^,>]+$/.test(user)) throw new RangeError(`The user name "${user}" is empty or contains "," or ">": choose another name.`);
    const wrong = steps.find(({ shard }) => !Number.isInteger(shard ?? 0) || !clients[shard ?? 0]);
    if (wrong) throw new RangeError(`The step "${wrong.name}" of ${user} names the unknown shard ${wrong.shard}: use 0 to ${clients.length - 1}.`);
  }
}

/** Return at most `ordersMax` orders, and whether there is no other. Only finding one more can tell. */
async function search(run, ordersMax, seed) {
  const tree = new OrderTree(), orders = [];
  let draws = 0;
  const choose = (choices) => choices[hexToNumber(slice(keccak256(stringToHex(`${seed} ${draws++}`)), 0, 4)) % choices.length];
  while (!tree.isDone) {
    const start = await run.save();
    if (await tree.runNext(run, choose)) {
      if (orders.length >= ordersMax) return [orders, false];
      orders.push(await run.finish());
    }
    await run.restore(start);
  }
  return [orders, true];
}

/** Run the moves of `replay` that can run, and then all that are left. So a replay still fits after the contracts are repaired. */
async function runReplay(run, replay) {
  for (const move of replay.split(",").filter(Boolean)) {
    if (!run.users.has(move) && !/^\d+>\d+$/.test(move)) {
      throw new RangeError(`\`replay\` names the unknown user "${move}": copy \`replay\` from a failed explore() with the same \`users\`.`);
    }
    if (run.ready().has(move)) await run.run(move);
  }
  while (run.ready().size) await run.run([...run.ready().keys()][0]);
  return run.finish();
}
