// The part of the kit that also runs in browsers: nothing here imports a module of Node.
export { DEPLOYER, INBOX, OUTBOX, inboxAbi, outboxAbi } from "./system.js";
export { deployNft, deployToken, nftAbi, tokenAbi } from "./tokens.js";
export { adapter } from "./adapters.js";
export { shardChain } from "./chains.js";
export { create, deploy, deployEverywhere } from "./deploy.js";
export { waitForMessages } from "./following.js";
export { deliverMessage, failMessage, heldMessages, holdMessages, releaseMessages } from "./holding.js";
export { holdJobs, jobs, releaseJobs, runJob } from "./jobs.js";
export { OrderFailed, explore } from "./explore.js";
