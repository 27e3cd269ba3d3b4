// The actions as Node gets them. Unlike a browser, Node can compare an artifact with its sources before a deployment.
import * as unchecked from "./deploy.js";
import { checkBuild } from "./freshness.js";

export * from "./actions.js";

const checking = (action) => async (clients, artifact, options) => {
  checkBuild(artifact);
  return action(clients, artifact, options);
};

export const create = checking(unchecked.create);
export const deploy = checking(unchecked.deploy);
export const deployEverywhere = checking(unchecked.deployEverywhere);
