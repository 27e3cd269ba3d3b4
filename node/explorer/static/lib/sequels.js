// Follows the messages that the transactions on a page of an address's history have sent: their failures, and their refunds.

import { sentOf } from "./decode.js";
import { jobLabel, worstJob } from "./job_parts.js";
import { outcomeOf } from "./outcome.js";
import { hasFailed } from "./progress.js";
import { refundsOf } from "./refunds.js";

/** The transactions of a page that send messages share this limit equally. */
const MESSAGES_PER_PAGE_MAX = 100;

/** Return the tone and the text of each label for the row of a transaction with this result of `outcomeOf`. */
function marksOf({ problems, jobs, isPending, isPartial }) {
  const job = worstJob(jobs);
  return [
    problems.length > 0 && (problems.some(hasFailed) ? ["bad", "Message failed"] : ["wait", "Message ran no code"]),
    job && jobLabel(job),
    isPending && ["wait", "In flight"],
    isPartial && ["plain", "Not all messages checked"],
  ].filter(Boolean);
}

/**
 * Return the `marks` of `rows` by their hash, the `refunds` that their messages paid to `address`, and whether these `mayChange`.
 * The rows are those of `addressSource`.
 */
export async function sequelsOf(app, address, rows) {
  const sends = rows.filter(({ receipt }) => receipt.status === "0x1" && receipt.logs.some(sentOf));
  const share = Math.floor(MESSAGES_PER_PAGE_MAX / sends.length);
  const outcomes = await Promise.all(sends.map(({ shard, receipt }) => outcomeOf(app, shard, receipt, share)));
  const own = outcomes.flatMap(({ statuses }) => statuses).filter(({ refundTo }) => refundTo === address);
  const distinct = [...new Map(own.map((progress) => [progress.id, progress])).values()];
  return {
    marks: new Map(sends.map(({ hash }, i) => [hash, marksOf(outcomes[i])])),
    refunds: (await Promise.all(distinct.map((progress) => refundsOf(app, progress)))).flat(),
    mayChange: outcomes.some(({ isPending, lacksShard }) => isPending || lacksShard),
  };
}
