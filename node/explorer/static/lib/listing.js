// Tables of transactions, with decoded calls and with marks for failures, aliases and addresses without code.

import { decodeCall } from "./abis.js";
import { accountAt, accountLink, aliasPill, DEPLOYER, expectsCode, isDeliveredCall, noCodePill } from "./contracts.js";
import { kindName } from "./decode.js";
import { h, link, slot } from "./dom.js";
import { coins, int, visible } from "./format.js";
import { readPage } from "./history.js";
import { failedJobsIn, isSettled } from "./jobs.js";
import { guarded, searchedText } from "./panels.js";
import { minedTransaction } from "./related.js";
import { addressLink, blockLink, chainName, empty, pill, table, timeAgo, transactionLink, chainWords } from "./parts.js";
import { abiName, cautionMarks } from "./signatures.js";

/** Describe a transaction in a few words: its function, and the message that it delivers. */
function kindOf(transaction, account) {
  const call = transaction.to && decodeCall(transaction.input, account.owners);
  const action = !transaction.to || transaction.to === DEPLOYER ? "Creation" : call ? [abiName(call.name), cautionMarks(call)] : transaction.input !== "0x" && `Call ${transaction.input.slice(0, 10)}`;
  if (!transaction.receiptId) return action || "Transfer";
  return [action, h("small", { class: "origin" }, `${kindName(int(transaction.kind))} from ${chainWords(int(transaction.sourceShard))}`)];
}

/** Return the label of a transaction or delivery that failed, or in which a job did. */
async function failurePill(rpc, shard, receipt) {
  if (receipt.status === "0x0") return pill("bad", "Failed");
  const failed = await failedJobsIn(rpc, shard, receipt);
  return failed.length > 0 && (failed.every(isSettled) ? pill("plain", "Job retried", "A job failed here, and has succeeded since") : pill("bad", "Job failed"));
}

/** Return the cells of a transaction: hash, kind, from, to and value. `receipt` is null if the node has none. */
export async function transactionCells(rpc, shard, transaction, receipt) {
  const address = transaction.to ?? receipt?.contractAddress, needsCode = expectsCode(transaction);
  const account = needsCode || !transaction.to ? await accountAt(rpc, shard, address, transaction.blockNumber) : { address };
  const failure = receipt && await failurePill(rpc, shard, receipt);
  return [
    [transactionLink(shard, transaction.hash), failure && [" ", failure]], kindOf(transaction, account),
    [addressLink(transaction.from), isDeliveredCall(transaction) && [" ", aliasPill()]], [accountLink(account), needsCode && account.lacksCode && [" ", noCodePill()]],
    h("span", { class: "num", title: `${BigInt(transaction.value)} wei` }, coins(transaction.value, 6))];
}

async function rowOf(rpc, row) {
  const { shard, hash, height, time } = row, mined = row.transaction ? row : await minedTransaction(rpc, shard, hash);
  const [first, ...rest] = mined ? await transactionCells(rpc, shard, mined.transaction, mined.receipt) : [transactionLink(shard, hash), "–", "–", "–", "–"];
  return [first, [chainName(shard), h("span", { class: "quiet" }, " #"), blockLink(shard, height)], timeAgo(time), ...rest];
}

/**
 * Return a paged list of the transactions of `source`, whose first page is at the route `base`. `rows` returns those that it shows.
 * With `excerpt`, the list has no pages: it shows up to `rowsMax` rows from each shard's last `blocksMax` blocks.
 */
export function transactionList({ network, rpc }, source, base, cursor, nothing, excerpt) {
  const body = slot(h("div")), range = slot(h("p", { class: "searched-range" }));
  let shown = null, page = { rows: [], ranges: [] };
  const read = async () => {
    const found = await readPage(network, source, cursor, excerpt), { rows, older, refused } = found;
    const cells = await Promise.all(rows.map((row) => rowOf(rpc, row)));
    body.set(JSON.stringify([rows.map((row) => row.hash), older, refused.map(({ refusal }) => refusal)]), () => [
      table(["Transaction", "Block", "Age", "Kind", "From", "To", "Value"], cells,
        older && !excerpt ? "These blocks have no transactions. Older blocks may have some."
          : refused.length ? "The blocks that could be read have none." : nothing),
      ...refused.map(({ shard, refusal }) => empty(`Transactions of shard ${shard} are missing: ${visible(refusal)}`)),
      !excerpt && (cursor || older) && h("nav", { class: "pager", "aria-label": "Pages" },
        cursor && link(base, null, "← Newest"), older && link(`${base}/from/${older}`, { rel: "next" }, "Older →"))]);
    return found;
  };
  const status = guarded(async () => {
    // During a poll, the blocks are ahead of the heads, at which the search starts.
    const recent = network.blocks.map((blocks, shard) => blocks.filter((block) => int(block.number) <= network.head(shard)));
    const version = cursor ?? [network.jumps, ...recent.map((blocks) => blocks.find((block) => block.transactions.length)?.hash)].join();
    if (version !== shown) {
      page = await read();
      if (!page.refused.some(({ isTransient }) => isTransient)) shown = version;
    } else if (!cursor) {
      // The version is unchanged, so the new blocks are empty.
      for (const one of page.ranges.filter(({ first, last }) => first <= last)) one.last = Math.max(one.last, int(recent[one.shard][0]?.number ?? 0));
    }
    range.set(searchedText(page.ranges), () => searchedText(page.ranges));
  });
  return { element: h("div", { class: "transactions" }, status.element, body.element, range.element), update: status.update, rows: () => page.rows };
}
