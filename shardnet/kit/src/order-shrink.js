// Leaves out the steps that do not matter to a failing order, as shardnet.testing.orders.shrink does in Python.
// An invariant such as `total() === 5n` fails in any order once a step is missing. So steps are left out only if that changes nothing:
// the failing order still fails in the same way, and the control orders, which pass with all steps, still pass.
// A forced failure is dropped if the same assertion fails without it.
import { failureOf, forcedIn, plain } from "./order-forced.js";
import { stepIds } from "./order-run.js";

const SHRINK_RUNS_MAX = 100;
/** Maximum number of controls with forced failures. Each costs a run whenever steps could be left out. */
const SURVIVING_MAX = 3;

/** Reruns a failing order with fewer steps. The network must be at the start of an order, and is there again afterwards. */
export class Shrinker {
  #runs = 0;

  constructor(run, show) {
    Object.assign(this, { run, show });
  }

  /** Return `failing` without the forced failures that do not matter. */
  async unforce(failing) {
    const names = failing.moves.map(({ name }) => name);
    for (const [at, name] of names.entries()) {
      if (!failureOf(name)) continue;
      const order = await this.#attempt(() => this.run.follow(names.with(at, plain(name)), failing.leftOut));
      if (order?.failure?.assertion === failing.failure.assertion) return this.unforce(order);
    }
    return failing;
  }

  /** Return `failing` without the steps that do not matter, or null if neither a serial order nor one of `searched` passes. */
  async shrink(failing, searched) {
    if (new Set(failing.moves.map(({ cause }) => cause).filter(Boolean)).size < 2) return failing;
    const controls = await this.#controls(searched), tried = new Set();
    if (!controls.length) return null;
    controls.push(...surviving(failing, searched));
    for (let before; failing !== before;) {
      before = failing;
      for (const group of this.#groups(failing)) {
        const leftOut = [...new Set([...failing.leftOut, ...group])].sort();
        if (tried.has(String(leftOut)) || !failing.moves.some(({ cause }) => group.includes(cause))) continue;
        tried.add(String(leftOut));
        const shorter = await this.#without(failing, leftOut);
        if (isSameFailure(failing, shorter) && await this.#allPass(controls, leftOut)) failing = shorter;
      }
      if (failing !== before) failing = await this.unforce(failing);
    }
    return failing;
  }

  async #controls(searched) {
    const users = [...this.run.users.keys()], passing = new Map();
    for (const turns of [users, users.toReversed()]) {
      const order = await this.#attempt(() => this.run.serially(turns));
      if (passes(order)) passing.set(JSON.stringify(order.moves), order);
    }
    return passing.size ? [...passing.values()] : searched.filter(passes).slice(0, 1);
  }

  /** Return the sets of steps to try leaving out: whole users, single steps, then pairs, which may undo each other. */
  #groups({ moves }) {
    // Later steps go first, because they may need earlier ones.
    const steps = moves.filter(({ name }) => this.run.users.has(name)).map(({ cause }) => cause).reverse();
    const pairs = steps.flatMap((step, at) => steps.slice(at + 1).map((other) => [step, other]));
    return [...[...this.run.users].map(([user, own]) => stepIds(user, own)), ...steps.map((step) => [step]), ...pairs];
  }

  async #allPass(controls, leftOut) {
    for (const control of controls) if (!passes(await this.#without(control, leftOut))) return false;
    return true;
  }

  #without(order, leftOut) {
    return this.#attempt(() => this.run.follow(remaining(order, leftOut).map(({ name }) => name), leftOut));
  }

  /** Run an order, restore the network, and return the order. Return null if the budget is spent or the order cannot run. */
  async #attempt(runOrder) {
    if (this.#runs === SHRINK_RUNS_MAX) return null;
    this.#runs++;
    this.show(`explore: shrinking a failing order, run ${this.#runs} of at most ${SHRINK_RUNS_MAX}`);
    const start = await this.run.save();
    // For example, messages loop without a step that stops them. That must not hide the failure that the search found.
    const order = await runOrder().catch(() => null);
    await this.run.restore(start);
    return order;
  }
}

const passes = (order) => order !== null && !order.failure;

/** Return controls that pass despite forced failures, if possible some of those in `failing`. They keep the steps of a way back. */
function surviving(failing, searched) {
  const keys = (order) => forcedIn(order).map((move) => JSON.stringify(move));
  const own = keys(failing);
  const all = searched.filter((order) => own.length && keys(order).length && passes(order));
  const passing = [...new Map(all.map((order) => [String(keys(order)), order])).values()];
  const related = passing.filter((order) => keys(order).every((key) => own.includes(key)));
  return (related.length ? related : passing).slice(0, SURVIVING_MAX);
}

const remaining = ({ moves }, leftOut) => moves.filter(({ cause }) => !leftOut.includes(cause));

/** Return whether `shorter` fails at the same place, after each remaining step and message has succeeded or failed as before. */
function isSameFailure(failing, shorter) {
  return shorter?.failure?.kind === failing.failure.kind && JSON.stringify(shorter.moves) === JSON.stringify(remaining(failing, shorter.leftOut));
}
