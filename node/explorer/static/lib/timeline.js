// Draws a cross-shard message's progress as a timeline: from its source over the beacon chain to its destination,
// and back again when a call failed and its value was refunded.

import { h, s } from "./dom.js";
import { count, int, timeOfDay } from "./format.js";
import { jobLabel, worstJob } from "./job_parts.js";
import { hasFailedJob } from "./jobs.js";
import { BEACON_HUE, blockLink, hueOf, timeAgo, transactionLink } from "./parts.js";

const STEP_PIXELS_MIN = 104;
const MARGINS = 188;
const CALLBACK_FAILED = { name: "Callback failed", sentence: "The refund was still paid." };

/** Return the step for the worst of a message's jobs, if it has arrived. */
function jobSteps({ jobs }) {
  const job = worstJob(jobs?.filter(({ part, state }) => part === undefined && state !== "unknown"));
  if (!job) return [];
  const bad = hasFailedJob(job), event = job.triedIn ? { block: { number: job.triedIn } } : null;
  const sentence = bad ? "The application's call failed. Anybody can retry it." : "The adapter calls the application.";
  return [{ ...step(jobLabel(job)[1], job.shard, event, "block", sentence), bad }];
}

/** Return a step with its block's timestamp. That has whole seconds, and was not measured by this node's clock. */
function step(name, chain, event, what, sentence) {
  return { name, chain, what, sentence, done: Boolean(event), bad: false, number: event?.block ? int(event.block.number) : null,
    time: event?.timestamp ? int(event.timestamp) : null, exact: false, hash: event?.transactionHash ?? null };
}

/** Return the step with the time at which the node observed it, if it did. */
function withObservedTime(one, moment) {
  return { ...one, time: moment ? int(moment.timestampMs) / 1000 : null, exact: Boolean(moment), hash: null };
}

/** Return the steps of a message, followed by those of the refund or result that it sent back. */
export function stepsOf(progress) {
  const [source, destination] = [int(progress.source), int(progress.destination)];
  if (progress.beacon) return toBeacon(progress, source);
  const steps = deliverySteps(progress, source, destination, int(progress.kind) === 0 ? "Delivered" : int(progress.kind) === 4 ? "Callback" : "Called");
  const arrived = steps.findIndex((one) => one.isArrival);
  const hasFailed = progress.delivery && progress.delivery.status !== "0x1";
  const isResult = int(progress.kind) === 4;
  if (hasFailed) Object.assign(steps[arrived], { bad: true, ...(isResult ? CALLBACK_FAILED : { name: "Call failed", sentence: "The call failed on the destination. Its value and unused fee are refunded." }) });
  steps.splice(arrived + 1, 0, ...jobSteps(progress));
  if (progress.returned) {
    const [word, sentence] = hasFailed ? ["Refund", "The value and the unused fee were refunded."] : ["Fee refund", "The unused fee was refunded."];
    const returnSteps = deliverySteps(progress.returned, int(progress.returned.source), int(progress.returned.destination), hasFailed ? "Refunded" : "Fee refunded");
    const [crosslinked, credited] = [returnSteps.find((one) => one.isCrosslink), returnSteps.find((one) => one.isArrival)];
    const description = { name: "Callback", sentence: "The callback succeeded, and the refund was paid." };
    const callback = int(progress.kind) !== 3 ? {} : progress.callback?.outcome === "failed" ? { bad: true, ...CALLBACK_FAILED } : description;
    steps.push({ ...crosslinked, name: `${word} crosslinked`, sentence: "The beacon chain recorded the block that sent the refund." }, { ...credited, sentence, ...callback });
  }
  return steps;
}

/** Return the steps of a message from Staking, which ends on the beacon chain. */
function toBeacon(progress, source) {
  const steps = deliverySteps(progress, source, "beacon", ""), bad = progress.outcome === "failed";
  const last = step(bad ? "Rejected" : "Processed", "beacon", progress.delivery, "block", `The beacon chain ${bad ? "rejected" : "processed"} this staking request.`);
  return [...steps.slice(0, steps.findIndex((one) => one.isCrosslink) + 1), { ...last, done: progress.state === "delivered", bad, hash: null }];
}

function deliverySteps(progress, source, destination, arrival) {
  const final = progress.delivery?.finalized ? progress.delivery : null;
  const received = progress.bundle ? { block: null } : progress.delivery ? { block: null } : null;
  const steps = [
    ...(progress.queued ? [withObservedTime(step("Queued", source, { block: null }, "mempool", "The node accepted the transaction into its mempool."), progress.queued)] : []),
    step("Sent", source, progress.sent, "block", "Included in a block on the source shard."),
    withObservedTime(step("Confirmed", source, progress.sent, "block", "The source shard's committee confirmed the block."), progress.sent.final),
    { ...step("Crosslinked", "beacon", progress.crosslink, "block", "The beacon chain recorded the source shard's block."), isCrosslink: true },
    withObservedTime(step("Finalized", "beacon", progress.crosslink, "block", "The beacon block is finalized, so the destination shard can deliver the message."), progress.crosslink?.final),
    withObservedTime(step("Received", destination, received, "(this node)", "This node received the message and verified it against the crosslink."), progress.bundle),
    { ...step(arrival, destination, progress.delivery, "block", "Delivered on the destination shard, exactly once."), isArrival: true },
    { ...step("Finalized", destination, final, "block", "The block with the delivery was crosslinked and finalized."), time: null, hash: null },
  ];
  // The blocks of steps that have happened may be pruned.
  const reached = steps.findIndex((one) => (progress.state === "delivered" ? one.isArrival : progress.state === "crosslinked" && one.isCrosslink));
  return steps.map((one, place) => (place <= reached ? { ...one, done: true } : one));
}

/** Render the timeline, with the same steps as a list below it. */
export function timeline(progress, width) {
  const steps = stepsOf(progress);
  const lanes = ["beacon", ...new Set(steps.map((one) => one.chain).filter((chain) => chain !== "beacon"))];
  const next = steps.findIndex((one) => !one.done);
  const place = (width - MARGINS) / (steps.length - 1) >= STEP_PIXELS_MIN ? wide(steps, lanes, width) : narrow(steps, lanes, width);
  return h("div", { class: "life" }, draw(steps, lanes, next, place), list(steps, next));
}

const nameOfChain = (chain) => (chain === "beacon" ? "Beacon" : `Shard ${chain}`);
const hueOfChain = (chain) => (chain === "beacon" ? BEACON_HUE : hueOf(chain));

function wide(steps, lanes, width) {
  const left = 88, gap = 84, top = 64;
  const x = (i) => left + 44 + (i * (width - MARGINS)) / (steps.length - 1);
  const y = (lane) => top + lane * gap;
  return {
    width, height: top + (lanes.length - 1) * gap + 62,
    point: (i) => [x(i), y(lanes.indexOf(steps[i].chain))],
    lane: (lane) => ({ line: `M${left} ${y(lane)}H${width - 8}`, x: 0, y: y(lane) + 4 }),
    curve: ([ax, ay], [bx, by]) => `M${ax} ${ay}C${(ax + bx) / 2} ${ay} ${(ax + bx) / 2} ${by} ${bx} ${by}`,
    label: (i) => {
      const lane = lanes.indexOf(steps[i].chain);
      return { x: x(i), y: lane === 0 ? y(0) - 34 : y(lane) + 28, anchor: "middle" };
    },
  };
}

function narrow(steps, lanes, width) {
  const top = 46, gap = 66;
  const x = (lane) => 26 + lane * 46;
  const y = (i) => top + 24 + i * gap;
  return {
    width, height: y(steps.length - 1) + 36,
    point: (i) => [x(lanes.indexOf(steps[i].chain)), y(i)],
    lane: (lane) => ({ line: `M${x(lane)} ${top - 14}V${y(steps.length - 1) + 24}`, x: x(lane), y: 16, anchor: "middle", isNarrow: true }),
    curve: ([ax, ay], [bx, by]) => `M${ax} ${ay}C${ax} ${(ay + by) / 2} ${bx} ${(ay + by) / 2} ${bx} ${by}`,
    label: (i) => ({ x: x(lanes.length - 1) + 28, y: y(i) - 2, anchor: "start" }),
  };
}

function draw(steps, lanes, next, place) {
  const description = steps.map((one) => `${one.name}: ${one.done ? `${one.what} ${one.number ?? ""}`.trim() : "not yet"}`).join(". ");
  const parts = lanes.map((chain, lane) => {
    const at = place.lane(lane);
    const name = at.isNarrow ? (chain === "beacon" ? "B" : `S${chain}`) : nameOfChain(chain);
    return s("g", { vars: { hue: hueOfChain(chain) } }, s("path", { d: at.line, class: "life-lane" }),
      s("text", { x: at.x, y: at.y, "text-anchor": at.anchor ?? "start", class: "life-chain" }, name));
  });
  for (let i = 1; i < steps.length; i++) {
    const state = steps[i].done ? (steps[i].bad ? "bad" : "done") : "todo";
    parts.push(s("path", { d: place.curve(place.point(i - 1), place.point(i)), class: `life-way ${state}`, vars: { hue: hueOfChain(steps[i].chain) } }));
  }
  const clock = comparable(steps);
  steps.forEach((one, i) => {
    const [x, y] = place.point(i);
    const label = place.label(i);
    const state = one.done ? (one.bad ? "bad" : "done") : i === next ? "next" : "todo";
    const below = one.done ? [one.number === null ? null : `#${count(one.number)}`, clock(one) ? timeOfDay(Math.floor(one.time)) : null].filter(Boolean).join("  ") : i === next ? "pending" : "";
    parts.push(s("g", { class: `life-step ${state}`, vars: { hue: hueOfChain(one.chain) } }, s("circle", { cx: x, cy: y, r: 8 }),
      s("text", { x: label.x, y: label.y, "text-anchor": label.anchor, class: "life-name" }, one.name),
      s("text", { x: label.x, y: label.y + 16, "text-anchor": label.anchor, class: "life-when" }, below)));
  });
  return s("svg", { viewBox: `0 0 ${place.width} ${place.height}`, role: "img", "aria-label": description, class: "life-drawing" }, parts);
}

/** Return a test for steps with comparable times: those measured by the node's clock, or block timestamps if there are none. */
function comparable(steps) {
  const isClocked = steps.some((one) => one.exact);
  return (one) => one.done && one.time !== null && one.exact === isClocked;
}

function list(steps, next) {
  const clock = comparable(steps), first = steps.findIndex(clock), began = first < 0 ? null : steps[first].time;
  return h("ol", { class: "life-list" }, steps.map((one, i) => h("li", { class: one.done ? (one.bad ? "bad" : "done") : i === next ? "next" : "todo", vars: { hue: hueOfChain(one.chain) } },
    h("strong", null, one.name),
    h("span", { class: "life-place" }, `${nameOfChain(one.chain)} `, one.done ? [`${one.what} `, one.number !== null && blockLink(one.chain, one.number)] : i === next ? "— pending" : "— not yet"),
    one.done && one.time !== null && h("span", { class: "life-time" }, timeAgo(Math.floor(one.time)),
      h("small", null, !clock(one) ? " (block time)" : i === first ? "" : ` +${(one.time - began).toFixed(one.exact ? 2 : 0)} s`)),
    h("span", { class: "life-says" }, one.sentence, one.hash && [" ", transactionLink(one.chain, one.hash)]))));
}
