// Folds the inner work of adapters out of a call tree, and the calls to Inbox that authenticate a sender.
//
// shardnet/client/traces/folding.py has the same rules. A call that can change the state of any other contract is never hidden.
// A strict adapter's parts, which are its modules and satellites, count as the adapter.

import { selectorOf } from "./adapters.js";
import { OUTBOX } from "./decode.js";

const INBOX = "0x0000000000000000000000000000000000005a02";
const AUTHENTICATING = ["isDelivering()", "messageSender()", "aliasOf(uint32,address)", "thisShard()"].map(selectorOf);
const APP_FAILED = selectorOf("AppFailed(bytes)");
/** The frames below this depth are not folded. Calls nest 1,024 deep, and folding recurses. */
const DEPTH_MAX = 100;

const isCall = ({ type }) => type === "CALL" || type === "STATICCALL";
const authenticates = (frame) => frame.to === INBOX && isCall(frame) && !frame.error && AUTHENTICATING.includes(frame.input.slice(0, 10));

/**
 * Return the steps that remain of a leg's trace. A step has its `frame`, and either a `log` or its `inner` steps. `stepsOf(frame)` returns
 * a frame's direct steps, without `inner`. `accounts` has results of `accountAt` by address. `isCarrier` marks a delivery from a twin.
 */
export function foldedSteps(trace, stepsOf, accounts, isCarrier) {
  const isPart = (address) => Boolean(accounts.get(address)?.isPart);
  const isOfAdapter = (address) => accounts.get(address)?.isAdapter || isPart(address);
  const runsAdapter = (frame) => isCall(frame) && isOfAdapter(frame.to);
  const innerOf = (frame, depth, isAdapterCode = runsAdapter(frame)) =>
    (depth > DEPTH_MAX ? stepsOf(frame) : stepsOf(frame).flatMap((step) => shown(step, frame, depth + 1, isAdapterCode)));
  const shown = (step, parent, depth, isByAdapter) => {
    const { frame, log } = step;
    // The code that creates an adapter may be anybody's.
    if (log) return isOfAdapter(log.address) && !parent.type.startsWith("CREATE") ? [] : [step];
    if (isByAdapter ? frame.type === "STATICCALL" || frame.type === "SELFDESTRUCT" : authenticates(frame)) return [];
    if (isByAdapter && frame.type.startsWith("CREATE")) return innerOf(frame, depth, true);
    if (isByAdapter && (isPart(frame.to) || (runsAdapter(frame) && isPart(parent.to)))) {
      const steps = innerOf(frame, depth, true);
      const isPassedOn = parent.error && parent.output === frame.output;
      return !frame.error || isPassedOn ? steps : [{ frame, inner: steps }];
    }
    const inner = innerOf(frame, depth);
    if (!isByAdapter || (frame.to === OUTBOX ? frame.error : frame.to !== parent.to)) return [{ frame, inner }];
    // Within a failed job, this frame shows the cause, such as a security module. Elsewhere the adapter has undone it, because the
    // job is blocked or its own gas ran out. That is no attempt.
    if (frame.error && !frame.output?.startsWith(APP_FAILED)) return parent.output?.startsWith(APP_FAILED) ? inner : [];
    // A job's frame stays if its failure shows nowhere else.
    const isExplained = inner.length && !inner.at(-1).log && inner.at(-1).frame.error;
    return !frame.error || isExplained ? inner : [{ frame, inner }];
  };
  const inner = innerOf(trace, 0);
  return isCarrier && runsAdapter(trace) && !trace.error ? inner : [{ frame: trace, inner }];
}

/** Return whether a job needs a row. The application's call already shows one that succeeded at once. */
export const isNotable = (job) => job.state !== "done" || job.failures > 0 || job.later.length > 0 || !job.isQueuedHere;

/**
 * Return the legs that remain. Each has its folded `steps` if it has a trace. Gone are the transfers to escrows, the refunds to an
 * adapter's pool, the carriers that have nothing to show, and all but one pending carrier of each job. The leg with `ownHash` stays.
 */
export function foldedLegs(legs, ownHash) {
  const pending = new Set();
  return legs.filter((leg) => {
    if (leg.hash === ownHash || leg.isLater) return true;
    if (!leg.carrier) return !leg.isTransport;
    if (leg.receipt) return !leg.steps || leg.steps.length > 0 || leg.jobs.some(isNotable);
    const key = `${leg.parent?.hash} ${leg.carrier.id}`;
    return !pending.has(key) && pending.add(key);
  });
}

/** Return the ids of the messages whose sending needs no row, given the `shown` legs. Each job keeps the row of at least one carrier. */
export function hiddenMessages(shown) {
  const inPlace = new Set(shown.filter((leg) => !leg.isLater).map((leg) => leg.hash));
  return new Set(shown.flatMap(({ sent = [] }) => {
    const named = new Set(sent.filter(({ hash }) => inPlace.has(hash)).map(({ carrier }) => carrier?.id));
    const isRepeat = ({ id }) => named.has(id) || !named.add(id);
    return sent.filter(({ hash, carrier, isTransport }) => !inPlace.has(hash) && (carrier ? isRepeat(carrier) : isTransport)).map(({ hash }) => hash);
  }));
}
