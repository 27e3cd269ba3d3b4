// Repeats a read that is otherwise made only once, such as a search or the trace of a failure, until its result is known.

/** The pause after an attempt is this multiple of its duration, so that an expensive read cannot keep the node busy. */
const PAUSE_FACTOR = 2;

const unknown = new Set();

/** Run `load`, which shows its result in `element` and returns whether that result is final. Otherwise `retryUnknown` runs it again. */
export async function untilKnown(element, load) {
  const startedAt = Date.now();
  if (await load()) return;
  unknown.add({ element, load, dueAt: Date.now() + PAUSE_FACTOR * (Date.now() - startedAt) });
}

/** Repeat the reads that are due, and drop those whose element has left the page. Call this after a successful poll. */
export function retryUnknown() {
  for (const entry of [...unknown].filter(({ dueAt }) => dueAt <= Date.now())) {
    unknown.delete(entry);
    if (entry.element.isConnected) untilKnown(entry.element, entry.load);
  }
}
