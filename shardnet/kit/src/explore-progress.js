// Shows the progress of `explore` on the terminal, and never in a log or pipe.

const ERASE = "\x1b[K";
/** Writes without wrapping, and puts the cursor back. So the unfinished line of a test runner stays intact. */
const atCursor = (text) => `\x1b7\x1b[?7l ${text}\x1b[?7h\x1b8`;
// An import would keep this file out of browsers. Node.js has this function since 20.16.
const fs = globalThis.process?.getBuiltinModule?.("node:fs");

/** Return `show`, which shows a text in place of the previous one, and `close`, which erases it. */
export function progressLine() {
  const terminal = fs && isWatched() ? orNull(() => fs.openSync("/dev/tty", fs.constants.O_WRONLY | fs.constants.O_NOCTTY)) : null;
  const write = (text) => terminal !== null && !isInBackground() && orNull(() => fs.writeSync(terminal, text));
  return {
    show: (text) => write(ERASE + atCursor(text)),
    close() {
      write(ERASE);
      if (terminal !== null) fs.closeSync(terminal);
    },
  };
}

/** Return whether a user may be watching. `node --test` and vitest capture standard error, so there it need not be a terminal. */
function isWatched() {
  const { env, stderr } = globalThis.process;
  return !env.CI && env.TERM !== "dumb" && Boolean(stderr.isTTY || env.NODE_TEST_CONTEXT || env.VITEST);
}

/** Return whether this is a background job, which must not write over the shell's prompt. Only Linux tells. */
function isInBackground() {
  const [, , group, , , foreground] = orNull(() => fs.readFileSync("/proc/self/stat", "utf8").split(") ").at(-1).split(" ")) ?? [];
  return group !== foreground;
}

function orNull(action) {
  try {
    return action();
  } catch {
    return null;
  }
}
