// Runs the kit's delay-bounded search on worlds that test_cases.py has recorded, and prints each run with the claims after it.
import { readFileSync } from "node:fs";
import { DelaySearch } from "./node_modules/shardnet-kit/src/order-search.js";

const results = [];
for (const { stepCounts, ordersMax, seed, states } of JSON.parse(readFileSync(process.argv[2], "utf8"))) {
  const search = new DelaySearch(new Map(Object.entries(stepCounts)), ordersMax, seed);
  while (!search.isDone && !search.isSpent) {
    let history = "";
    const state = () => states[history];
    const isNew = await search.runNext({
      ready: () => new Map(Object.entries(state().ready)),
      originOf: (move) => state().origins[move],
      waitingUsers: () => new Set(state().waiting),
      hasBlockedJobs: () => false,
      run(move) {
        history = state().next[move];
        return state().conflicts;
      },
    });
    results.push([history, isNew, search.bound, search.isDone, search.failureBounds(2)]);
  }
}
console.log(JSON.stringify(results));
