// Reads the environment variables that select the behaviour of an earlier release of shardnet.

/** Return the release that the user has asked to emulate, or an empty string. A browser has no variables. */
export function requestedRelease() {
  return globalThis.process?.env?.EMULATE_SHARDNET?.trim() || globalThis.process?.env?.EMULATE_WITH_HELPERS?.trim() || "";
}
