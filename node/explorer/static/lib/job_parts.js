// Renders the state of jobs: labels, notices, and their rows in a call tree.

import { accountAt, accountLink } from "./contracts.js";
import { h } from "./dom.js";
import { count, short, visible } from "./format.js";
import { attemptsOf, hasFailedJob, isSettled } from "./jobs.js";
import { chainName, pill, transactionLink } from "./parts.js";
import { revertOf } from "./reason.js";

/** The tone and label of each state, worst first. */
const LABELS = { failed: ["bad", "Job failed"], undelivered: ["bad", "Job undelivered"], blocked: ["wait", "Job blocked"], waiting: ["wait", "Job waiting"],
  unknown: ["plain", "Job unknown"], resent: ["plain", "Sent again"], done: ["good", "Job done"] };
const CAUSES = { blocked: "it is waiting for an earlier message from the same sender", waiting: "it has not been run yet", unknown: "this node cannot read it" };
const VERBS = { failed: "Retry it with ", undelivered: "Send it again with ", blocked: "Once that message has run, run this job with ", waiting: "Run it with " };

export const jobLabel = (job) => LABELS[job.state];

/** Return the job that has the worst state, or undefined if there is none. */
export const worstJob = (jobs = []) => Object.keys(LABELS).flatMap((state) => jobs.filter((job) => job.state === state))[0];

/** Return a text that changes when the display of any of `jobs` does. */
export const jobsKey = (jobs = []) => jobs.map(({ id, state, failures, copy }) => `${id} ${state} ${failures} ${copy}`).join();

/** Return a job with the fields of `attemptsOf`, and with the `account` of its application. */
export async function withDetails(rpc, job) {
  const [search, account] = await Promise.all([attemptsOf(rpc, job), job.app && accountAt(rpc, job.shard, job.app, `0x${(job.triedIn || job.queuedIn).toString(16)}`)]);
  return { ...job, ...search, account };
}

/** Render why a job from `withDetails` has not succeeded. */
function causeOf(job) {
  if (job.state !== "failed") return CAUSES[job.state] ?? visible(job.reason);
  const failure = job.attempts.findLast((one) => one.failure)?.failure;
  return h("span", { class: "revert" }, failure ? revertOf({ output: failure }, job.account.owners) || "reverted without a reason" : "this node does not have the block in which it failed");
}

const callOf = ({ account, name }) => account && [accountLink(account), `.${name} `];
const remedyOf = ({ state, id }) => VERBS[state] && [VERBS[state], h("code", null, `shardnet jobs --retry ${id}`)];

/** Return a notice for each of `jobs` that has not succeeded. */
export async function jobNotices(rpc, jobs = []) {
  const open = await Promise.all(jobs.filter((job) => !isSettled(job)).map((job) => withDetails(rpc, job)));
  return open.map((job) => h("div", { class: hasFailedJob(job) ? "notice bad" : "notice", role: "note" }, h("strong", null, `${jobLabel(job)[1]}: `), causeOf(job),
    h("p", { class: "quiet job" }, callOf(job), "on ", chainName(job.shard), ". ", remedyOf(job))));
}

/** Render a job from `withDetails` in a call tree. It may have the hash of its `origin`, and a number of `omitted` attempts. */
export function jobRows(job) {
  const failures = job.failures > 0 && h("small", null, `${count(job.failures)} ${job.failures > 1 ? "failures" : "failure"}`);
  return [
    h("p", { class: "frame job" }, pill(...jobLabel(job)), " ", h("span", { class: "mono", title: job.id }, short(job.id)), " ", callOf(job), !isSettled(job) && [causeOf(job), " "], failures),
    job.origin && h("p", { class: "frame quiet job" }, "It was queued by ", transactionLink(job.shard, job.origin), ", which shows the earlier part."),
    job.omitted > 0 && h("p", { class: "frame quiet job" }, `Earlier attempts that are not shown: ${count(job.omitted)}`),
    job.searchedFrom > 0 && h("p", { class: "frame quiet job" }, `Attempts before block ${count(job.searchedFrom)} of shard ${job.source ?? job.shard} were not searched.`),
    remedyOf(job) && h("p", { class: "frame quiet job" }, remedyOf(job))];
}
