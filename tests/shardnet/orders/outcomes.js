// Runs the cases of a JSON file in the kit, and prints their outcomes for test_cases.py.
import { readFileSync } from "node:fs";
import { connect, OrderFailed } from "shardnet-kit";
import { OrderRun } from "./node_modules/shardnet-kit/src/order-run.js";
import { openShop } from "./shop.js";

const { url, artifact, address, runs } = JSON.parse(readFileSync(process.argv[2], "utf8"));
// Each call tree would start Python. `true` prints an empty one.
const explore = await openShop(await connect(url, { command: "true" }), artifact, address);

const orders = [];
const { finish } = OrderRun.prototype;
OrderRun.prototype.finish = function () {
  orders.push(this.order.moves.map(({ name }) => name).join());
  return finish.call(this);
};

const outcomes = [];
for (const [each, search] of runs) {
  const outcome = await explore(each, search ? { search } : {}).then(
    ({ summary }) => ["summary", summary],
    (error) => [error instanceof OrderFailed ? "failure" : "error", error.message],
  );
  outcomes.push([...outcome, orders.splice(0)]);
}
console.log(JSON.stringify(outcomes));
