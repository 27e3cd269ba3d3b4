// Keeps a slow read from delaying the rest of the page, and from piling up.

const PATIENCE_MS = 1500;

/** Return a function that starts the async function `load` and returns its promise. Calls during a run get the promise of that run. */
export function shared(load) {
  let running = null;
  return (...values) => {
    running ??= load(...values).finally(() => {
      running = null;
    });
    return running;
  };
}

/** Return a function that runs the async function `load` at most every `pauseMs`. Calls in between get the last outcome. */
export function paced(pauseMs, load) {
  let last = null;
  let dueAt = 0;
  return () => {
    if (Date.now() >= dueAt) {
      dueAt = Number.POSITIVE_INFINITY;
      last = load().finally(() => {
        dueAt = Date.now() + pauseMs;
      });
    }
    return last;
  };
}

/** Wait for `work`, but only briefly. It goes on afterwards, so it must handle its own errors and show its own result. */
export function briefly(work) {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, PATIENCE_MS);
    work.finally(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}
