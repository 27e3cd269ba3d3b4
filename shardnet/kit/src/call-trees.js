// Gets call trees from `shardnet trace`, which decodes them with the build folders and sources of the project in the working directory.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { isHash } from "viem";
import { cannotRun } from "./process.js";

const TRACE_MS_MAX = 120_000;
const OUTPUT_BYTES_MAX = 256 * 1024 * 1024;

/** Return the tree that contains a transaction's hash, a message or a job. */
export async function callTree(command, url, subject, { full = false, foldInbox = false } = {}) {
  const hash = subject?.id ?? subject;
  if (typeof hash !== "string" || !isHash(hash)) throw new TypeError(`${hash} is not a transaction hash or message id: write 0x and 64 hex digits.`);
  const text = await runTrace(command, url, hash, ...(full ? ["--full"] : []), ...(foldInbox ? ["--fold-inbox"] : []));
  return { text, root: JSON.parse(await runTrace(command, url, hash, "--json")), toString: () => text };
}

/** Return the output of `shardnet trace` with `options`. The totals, which follow an empty line, are left out. */
export async function runTrace(command, url, hash, ...options) {
  const settings = { env: { ...process.env, PYTHONIOENCODING: "utf-8" }, timeout: TRACE_MS_MAX, maxBuffer: OUTPUT_BYTES_MAX };
  try {
    const { stdout } = await promisify(execFile)(command, ["trace", hash, "--rpc", url, ...options], settings);
    return stdout.split("\n\n")[0].trimEnd();
  } catch (cause) {
    if (cause.syscall) throw new Error(cannotRun(command, cause.code), { cause });
    const problem = cause.stderr?.trim().split("\n").at(-1).replace(/^error: /, "");
    throw new Error(problem || `\`${command} trace ${hash}\` did not finish: run it by hand to see why.`, { cause });
  }
}
