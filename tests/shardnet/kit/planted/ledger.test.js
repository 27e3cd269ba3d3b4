// The rules of shrinking, on a stand-in for a network whose state is a few named numbers. test_order_shrink.py has the same cases.
import assert from "node:assert/strict";
import { test } from "node:test";
import { OrderFailed, explore } from "shardnet-kit/actions";
import { BaseError, ExecutionRevertedError } from "viem";

let state = { total: 0, debt: 0 };
let height = 0;
const snapshots = [];
async function request({ method, params }) {
  if (method === "evm_snapshot") return snapshots.push({ ...state }) - 1;
  if (method === "evm_revert") state = { ...snapshots[params[0]] };
  if (method === "eth_blockNumber") return height;
  if (method === "eth_getBlockByNumber") return { timestamp: 0, transactions: [] };
  return { dev_getIntervalMining: 0, dev_beginExploring: { id: 1 }, dev_endExploring: [], dev_heldMessages: [], eth_call: "0x" }[method] ?? true;
}

/** Return a step that sets a number, or reverts if `value` returns nothing. */
const sets = (name, value) => ({
  name: `sets ${name}`,
  async run() {
    if (value() === undefined) throw new BaseError("refused", { cause: new ExecutionRevertedError() });
    state[name] = value();
    height++;
  },
});
const adds = (copy, amount) => [sets(copy, () => state.total), sets("total", () => (state[copy] ?? 0) + amount)];
const race = { alice: adds("a", 2), bob: adds("b", 3), carol: [sets("noise", () => 1)] };
const failure = (...args) => explore([{ request }], ...args).then(() => assert.fail("no order failed"), (error) => (error instanceof OrderFailed ? error : Promise.reject(error)));

test("keeps the steps that the invariant counts on, and leaves out a pair that undo each other", async () => {
  const users = { ...race, dave: [sets("debt", () => state.debt + 1)], erin: [sets("debt", () => state.debt - 1)] };
  const { leftOut, lines } = await failure(users, () => state.total === 5 && state.debt === 0);
  assert.deepEqual(leftOut.slice(-3), ["carol sets noise", "dave sets debt", "erin sets debt"]);
  assert.ok(lines.includes("alice sets total") && lines.includes("bob sets total"));
});

test("does not shrink a failure of every order", async () => {
  assert.match((await failure(race, () => state.total === 6)).message, /\nNo order passed, so /);
});

test("does not move to another assertion", async () => {
  const { lines } = await failure(race, () => {
    assert.ok(state.total === 5 || !state.noise, "with noise");
    assert.ok(state.total === 5, "without noise");
  });
  assert.ok(lines.includes("carol sets noise"));
});

test("keeps a step if another would revert without it", async () => {
  const users = { alice: [sets("price", () => 20)], bob: [sets("price", () => 10)], carol: [sets("paid", () => state.price)] };
  assert.equal((await failure(users, () => state.paid === 10, { failFast: true, seed: 1 })).replay, "alice,carol,bob");
});

test("shrinks a failure of always, and rejects a replay that skips an unknown step", async () => {
  const users = { alice: [sets("open", () => 1)], bob: [sets("noise", () => 1), sets("paid", () => 1)] };
  assert.equal((await failure(users, () => true, { always: () => !state.paid || Boolean(state.open) })).replay, "bob,skip>bob:1");
  await assert.rejects(failure(users, () => true, { replay: "skip>bob:3" }), /unknown step "bob:3"/);
});

test("names the other assertions that failed, and calls only a complete search's order the shortest", async () => {
  const users = Object.fromEntries([1, 2, 3].map((value) => [`user${value}`, [sets("last", () => value)]]));
  const invariant = () => {
    assert.ok(state.last !== 1, "one");
    assert.ok(state.last !== 2, "two");
  };
  const { message, cause } = await failure(users, invariant);
  const [, other, replay] = message.match(/\nOther failures:\n {2}2 orders at ledger\.test\.js:\d+: AssertionError: (\w+)\n {4}replay: "(.*)"$/);
  assert.deepEqual([cause.message, other].sort(), ["one", "two"]);
  assert.equal((await failure(users, invariant, { replay })).cause.message, other);
  assert.match(message, /\nShortest failing order:\n/);
  assert.match((await failure(users, invariant, { ordersMax: 5 })).message, /\nShortest failing order found:\n/);
});

test("draws the same orders for the same seed", async () => {
  async function drawn(seed) {
    let log = "";
    const users = Object.fromEntries([..."abc"].map((user) => [user, Array(2).fill({ name: "runs", run: () => (log += user) })]));
    await explore([{ request }], users, () => (log += " "), { ordersMax: 4, seed });
    return log;
  }
  assert.equal(await drawn(7), await drawn(7));
  assert.notEqual(await drawn(7), await drawn(8));
});
