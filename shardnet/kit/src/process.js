// Runs `shardnet dev` as a child process that never outlives this one.
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";

const START_MS_MAX = 60_000;
const STOP_MS_MAX = 10_000;
const ERROR_CHARACTERS_MAX = 2000;

/** Start `shardnet dev` with `args`. Return what it printed when it was ready, and a function that stops it. */
export async function startDev(command, args, isQuiet) {
  const child = spawn(command, ["dev", "--port", "0", "--json", ...(isQuiet ? ["--quiet"] : []), ...args], { stdio: ["ignore", "pipe", "pipe"] });
  const closed = new Promise((resolve) => child.once("close", resolve));
  // If this process is killed instead, `dev` notices the closed pipe and exits.
  const terminate = () => child.kill();
  process.once("exit", terminate);
  closed.then(() => process.off("exit", terminate));

  async function stop() {
    const timer = setTimeout(() => child.kill("SIGKILL"), STOP_MS_MAX);
    terminate();
    await closed;
    clearTimeout(timer);
  }

  if (!isQuiet) child.stderr.on("data", (chunk) => process.stderr.write(chunk));
  try {
    const ready = await readiness(child, command);
    // A forgotten stop() must not keep the tests from ending.
    for (const handle of [child, child.stdout, child.stderr]) handle.unref();
    return { ready, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Return the message for a command that did not start. `code` is the system's error code. */
export function cannotRun(command, code) {
  const problem = code === "ENOENT" ? "was not found" : `cannot be run (${code})`;
  return `The command \`${command}\` ${problem}: put shardnet on the PATH, or set SHARDNET_COMMAND to its path.`;
}

/** Return the JSON line that the child prints when it is ready. */
function readiness(child, command) {
  let errors = "";
  let timer;
  child.stderr?.on("data", (chunk) => (errors = (errors + chunk).slice(-ERROR_CHARACTERS_MAX)));
  return new Promise((resolve, reject) => {
    const fail = (message) => reject(new Error(message));
    timer = setTimeout(fail, START_MS_MAX, `\`${command} dev\` was not ready after ${START_MS_MAX / 1000} s: run it by hand to see why.`);
    child.on("error", ({ code }) => fail(cannotRun(command, code)));
    child.once("close", (code, signal) => fail(`\`${command} dev\` exited (${signal ?? code}) before it was ready: ${errors.trim()}`));
    createInterface(child.stdout).once("line", (line) => {
      try {
        const printed = JSON.parse(line);
        if (printed.shards) resolve(printed);
        else fail(`\`${command} dev\` did not start: ${printed.error?.message ?? printed.error ?? line}`);
      } catch {
        fail(`\`${command} dev\` did not print JSON: check that the command is shardnet.`);
      }
    });
  }).finally(() => clearTimeout(timer));
}
