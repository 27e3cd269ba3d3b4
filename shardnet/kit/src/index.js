export * from "./node-actions.js";
export { connect, readArtifact, startNetwork } from "./network.js";
