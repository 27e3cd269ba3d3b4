// Bounded caches of chain data. Blocks are final, so an entry expires only when a development chain is reverted.

const caches = [];

export function clearCaches() {
  for (const cache of caches) cache.clear();
}

/**
 * Return a function `(key, load)` that calls `load` once per key. Failures, null and results that fail `isFinal` are not cached.
 * An entry is stored when its load starts, so `clearCaches` also discards a response that is still in flight.
 */
export function cached(entriesMax, isFinal = () => true) {
  const entries = new Map();
  caches.push(entries);
  return (key, load) => {
    if (entries.has(key)) return entries.get(key);
    if (entries.size >= entriesMax) entries.delete(entries.keys().next().value);
    const loading = load(), evict = () => entries.delete(key);
    entries.set(key, loading);
    loading.then((value) => {
      if (value === null || !isFinal(value)) evict();
    }, evict);
    return loading;
  };
}

/** Return a pure function of one argument, with a cache of its results. */
export function memoized(entriesMax, compute) {
  const entries = new Map();
  return (key) => {
    if (entries.has(key)) return entries.get(key);
    if (entries.size >= entriesMax) entries.delete(entries.keys().next().value);
    return entries.set(key, compute(key)).get(key);
  };
}
