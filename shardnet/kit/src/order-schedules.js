// The serial order, and the equivalence of orders, as in shardnet.testing.orders.schedules.
//
// A played move has its `name`, `origin` and `shard`, the `conflicts` that its run returned, and the moves that were `ready` before it.
import { failureOf, plain } from "./order-forced.js";

/** Run a ready move, and return its record. */
export async function play(world, name) {
  const ready = world.ready();
  const origin = world.originOf(plain(name));
  return { name, origin, ready, shard: ready.get(name), conflicts: (await world.run(name)) ?? [] };
}

export function commute(a, b) {
  const isApart = a.shard !== null && b.shard !== null && a.shard !== b.shard;
  return isApart && !a.conflicts.includes(b.name) && !b.conflicts.includes(a.name);
}

/** Compare two lists of numbers by their first difference. */
export function compareRanks(a, b) {
  const at = a.findIndex((number, index) => number !== b[index]);
  return at < 0 ? 0 : a[at] - b[at];
}

/** Return the plain moves as the serial order has them: user by user, and each step's messages, oldest first, before the next step. */
export function serialMoves(world, users) {
  function rank(move) {
    const [user, numbers] = world.originOf(move).split(">");
    const [step, ...path] = numbers.split(".").map(Number);
    return [users.indexOf(user), step, path.length, ...path];
  }

  return [...world.ready().keys()].filter((move) => !failureOf(move)).sort((a, b) => compareRanks(rank(a), rank(b)));
}

/** Return a text that is equal for orders that differ only in the sequence of commuting moves. */
export function fingerprint(order) {
  // The number of edges into each node identifies an acyclic orientation of a graph.
  const nodes = order.map((move, at) => {
    const edges = order.slice(0, at).filter((earlier) => !commute(move, earlier));
    return JSON.stringify([move.origin, failureOf(move.name), move.shard, move.conflicts, edges.length]);
  });
  return nodes.sort().join();
}
