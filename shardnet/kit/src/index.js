export * from "./actions.js";
export { connect, readArtifact, startNetwork } from "./network.js";
