// Tables of transactions, with decoded calls and with marks for failures, aliases and addresses without code.

import { decodeCall } from "./abis.js";
import { accountAt, accountLink, aliasPill, DEPLOYER, expectsCode, isDeliveredCall, noCodePill } from "./contracts.js";
import { kindName, OUTBOX } from "./decode.js";
import { h, link, slot } from "./dom.js";
import { coins, int, visible } from "./format.js";
import { readPage } from "./history.js";
import { failedJobsIn, isSettled } from "./jobs.js";
import { guarded, searchedText } from "./panels.js";
import { isRefund } from "./refunds.js";
import { minedTransaction } from "./related.js";
import { addressLink, blockLink, chainName, empty, messageLink, pill, table, timeAgo, transactionLink, chainWords } from "./parts.js";
import { abiName, cautionMarks } from "./signatures.js";

/** Describe a transaction in a few words: its function, and the message that it delivers. */
function kindOf(transaction, account) {
  const call = transaction.to && decodeCall(transaction.input, account.owners);
  const action = !transaction.to || transaction.to === DEPLOYER ? "Contract creation" : call ? [abiName(call.name), cautionMarks(call)] : transaction.input !== "0x" && `Call ${transaction.input.slice(0, 10)}`;
  if (!transaction.receiptId) return action || "Transfer";
  return [isRefund(transaction) ? "Refund" : action, h("small", { class: "origin" }, `${kindName(int(transaction.kind))} from ${chainWords(int(transaction.sourceShard))}`)];
}

/** Return the label of a transaction or delivery that failed, or in which a job did. */
async function failurePill(rpc, shard, receipt) {
  if (receipt.status === "0x0") return pill("bad", "Failed");
  const failed = await failedJobsIn(rpc, shard, receipt);
  return failed.length > 0 && (failed.every(isSettled) ? pill("plain", "Job retried", "A job failed here, and has succeeded since") : pill("bad", "Job failed"));
}

const valueCell = (wei) => h("span", { class: "num", title: `${BigInt(wei)} wei` }, coins(wei, 6));

/** Return the cells of a transaction: hash, kind, from, to and value. `receipt` is null if the node has none. */
export async function transactionCells(rpc, shard, transaction, receipt) {
  const address = transaction.to ?? receipt?.contractAddress, needsCode = expectsCode(transaction);
  const account = needsCode || !transaction.to ? await accountAt(rpc, shard, address, transaction.blockNumber) : { address };
  const failure = receipt && await failurePill(rpc, shard, receipt);
  return [
    [transactionLink(shard, transaction.hash), failure && [" ", failure]], kindOf(transaction, account),
    [addressLink(transaction.from), isDeliveredCall(transaction) && [" ", aliasPill()]], [accountLink(account), needsCode && account.lacksCode && [" ", noCodePill()]],
    valueCell(transaction.value)];
}

const placeCells = ({ shard, height, time }) => [[chainName(shard), h("span", { class: "quiet" }, " #"), blockLink(shard, height)], timeAgo(time)];

async function rowOf(rpc, row) {
  const { shard, hash } = row, mined = row.transaction ? row : await minedTransaction(rpc, shard, hash);
  const [first, ...rest] = mined ? await transactionCells(rpc, shard, mined.transaction, mined.receipt) : [transactionLink(shard, hash), "–", "–", "–", "–"];
  return { ...row, cells: [first, ...placeCells(row), ...rest] };
}

const refundRow = (refund) => ({ ...refund, cells: [transactionLink(refund.shard, refund.hash), ...placeCells(refund),
  ["Refund", h("small", { class: "origin" }, "for message ", messageLink(refund.id))], addressLink(OUTBOX), addressLink(refund.to), valueCell(refund.wei)] });

/** Return the cells of a page's rows with their `marks`. Each of the `refunds` stands above the newest row that is no newer. */
function withSequels(rows, { marks, refunds }) {
  const all = rows.map(({ cells: [first, ...rest], ...row }) => ({ ...row, cells: [[first, (marks.get(row.hash) ?? []).map((mark) => [" ", pill(...mark)])], ...rest] }));
  for (const refund of refunds) {
    const isNoNewer = (row) => (row.shard === refund.shard ? row.height - refund.height || row.index - refund.index : row.time - refund.time) <= 0;
    all.splice(Math.max(0, all.findIndex(isNoNewer)), 0, refundRow(refund));
  }
  return all.map(({ cells }) => cells);
}

/**
 * Return a paged list of the transactions of `source`, whose first page is at the route `base`. `rows` returns those that it shows.
 * With `excerpt`, the list has no pages: it shows up to `rowsMax` rows from each shard's last `blocksMax` blocks.
 * `follow` takes a page's rows, and returns their marks and refunds like `sequelsOf`.
 */
export function transactionList({ network, rpc }, source, base, cursor, nothing, { excerpt, follow } = {}) {
  const body = slot(h("div")), range = slot(h("p", { class: "searched-range" }));
  let shown = null, page = { rows: [], ranges: [] }, sequels = { marks: new Map(), refunds: [] }, followed = null;
  const render = () => {
    const { rows, older, refused } = page, refunds = sequels.refunds.map(({ id }) => id);
    const hasRead = rows.length > 0 || !refused.length || page.ranges.some(({ first, last }) => first <= last);
    body.set(JSON.stringify([hasRead, rows.map((row) => row.hash), older, refused.map(({ refusal }) => refusal), [...sequels.marks], refunds]), () => [
      hasRead && table(["Transaction hash", "Block", "Age", "Method", "From", "To", "Value"], withSequels(rows, sequels),
        older && !excerpt ? "These blocks have no transactions. Older blocks may have some."
          : refused.length ? "The blocks that could be read have no transactions." : nothing),
      ...refused.map(({ shard, refusal }) => empty(`Transactions of shard ${shard} are missing: ${visible(refusal)}`)),
      !excerpt && (cursor || older) && h("nav", { class: "pager", "aria-label": "Pages" },
        cursor && link(base, null, "← Latest"), older && link(`${base}/from/${older}`, { rel: "next" }, "Older →"))]);
  };
  const read = async () => {
    const found = await readPage(network, source, cursor, excerpt);
    return { ...found, rows: await Promise.all(found.rows.map((row) => rowOf(rpc, row))) };
  };
  const status = guarded(async () => {
    // During a poll, the blocks are ahead of the heads, at which the search starts.
    const recent = network.blocks.map((blocks, shard) => blocks.filter((block) => int(block.number) <= network.head(shard)));
    const version = cursor ?? [network.jumps, ...recent.map((blocks) => blocks.find((block) => block.transactions.length)?.hash)].join();
    if (version !== shown) {
      page = await read();
      render();
      if (!page.refused.some(({ isTransient }) => isTransient)) shown = version;
    } else if (!cursor) {
      // The version is unchanged, so the new blocks are empty.
      for (const one of page.ranges.filter(({ first, last }) => first <= last)) one.last = Math.max(one.last, int(recent[one.shard][0]?.number ?? 0));
    }
    range.set(searchedText(page.ranges), () => searchedText(page.ranges));
    if (!follow || (followed === page && !sequels.mayChange)) return;
    sequels = await follow(page.rows);
    followed = page;
    render();
  });
  return { element: h("div", { class: "transactions" }, status.element, body.element, range.element), update: status.update, rows: () => page.rows };
}
