// Loads the page again when its node serves a new network, as after `up --fresh`. Otherwise wallets would get the old chain ids.

import { NONCE_ADVICE } from "./gaps.js";
import { tabStorage } from "./storage.js";

const KEY = "chain id before the reset";

/** Reload the page if its own server has the network with this genesis root. Return whether it does so. */
export async function reloadFor(config, genesisRoot) {
  const served = await fetch("config.json")
    .then((response) => response.json())
    .catch(() => null);
  if (served?.genesisRoot !== genesisRoot) return false;
  tabStorage.set(KEY, String(config.shards[0].chainId));
  location.reload();
  return true;
}

/** Return the advice for wallets if the page was just loaded because of a reset, or else null. */
export function takeResetAdvice(config) {
  const before = tabStorage.get(KEY);
  tabStorage.set(KEY, null);
  if (before === null) return null;
  if (Number(before) === config.shards[0].chainId) return NONCE_ADVICE;
  return "It has other chain ids, so delete the old shards from your wallet, and add the new ones.";
}
