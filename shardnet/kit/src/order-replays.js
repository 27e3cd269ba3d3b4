// Writes and reads the strings that name an order, as shardnet.testing.orders.replays does in Python.
import { failureOf, OUT_OF_GAS, plain, SKIP } from "./order-forced.js";
import { allSteps } from "./order-run.js";

export const skippedSteps = ({ leftOut }, users) => allSteps(users).filter(({ id }) => leftOut.includes(id));

/** Return the string that repeats an order, and then the `further` moves. */
export function replayOf(order, users, further = []) {
  const moves = [...order.moves, ...further].map(({ name }) => name);
  return [...moves, ...skippedSteps(order, users).map(({ id }) => `skip>${id}`)].join(",");
}

/** Return the number of failures that `replay` forces. */
export const failuresIn = (replay) => replay.split(",").filter(failureOf).length;

/** Return the moves in `replay`, and the ids of the steps that it leaves out as `skip>USER:NUMBER`. */
function parseReplay(users, replay) {
  const words = replay.split(",").filter(Boolean);
  const leftOut = allSteps(users)
    .map(({ id }) => id)
    .filter((id) => words.includes(`skip>${id}`));
  const moves = words.filter((word) => !leftOut.some((id) => word === `skip>${id}`));
  const odd = moves.find((move) => ![null, SKIP, OUT_OF_GAS].includes(failureOf(move)));
  if (odd) throw new RangeError(`\`replay\` names an unknown failure in "${odd}": use "${SKIP}" or "${OUT_OF_GAS}".`);
  // A job is named USER>STEP.N, and has no user if it stems from before the order.
  const userOfJob = (move) => move.match(/^([^>]*)>\d+(\.\d+)+$/)?.[1];
  const wrong = moves.map(plain).find((move) => !/^\d+>\d+$/.test(move) && userOfJob(move) !== "" && !users.has(userOfJob(move) ?? move));
  if (wrong === undefined) return [moves, leftOut];
  const unknown = wrong.startsWith("skip>") ? `step "${wrong.slice("skip>".length)}"` : `user "${userOfJob(wrong) ?? wrong}"`;
  throw new RangeError(`\`replay\` names the unknown ${unknown}: copy \`replay\` from a failed explore() with the same \`users\`.`);
}

/** Run a replay, and note it as a mistake if another order runs. Return the `order`, and `cautions`. */
export async function runReplay(run, replay) {
  const [moves, leftOut] = parseReplay(run.users, replay);
  run.leaveOut(leftOut);
  const dropped = [];
  for (const [at, move] of moves.entries()) {
    if (run.ready().has(move)) await run.run(move);
    else if (!run.order.failure) dropped.push(`${at + 1} (${move})`);
  }
  const named = run.order.moves.length;
  const order = await run.follow([], leftOut);
  const remedy = `search again, or accept it with replay: ${JSON.stringify(replayOf(order, run.users))}.`;
  if (dropped.length) {
    const noun = dropped.length > 1 ? "moves" : "move";
    run.mistakes.add(`The replay's ${noun} ${dropped.join(", ")} could not run, so another order ran: ${remedy}`);
  } else if (order.moves.length > named) {
    const line = `The replay names only ${named} of ${order.moves.length} moves, so a longer order ran: ${remedy}`;
    // A failure of `always` cuts its order short, and the mended code continues.
    if (run.always) return { order, cautions: [line] };
    run.mistakes.add(line);
  }
  return { order, cautions: [] };
}
