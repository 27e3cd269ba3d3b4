// Finds the browser's wallets, by EIP-6963 or as `window.ethereum`. A wallet may appear at any time.

const WALLETS_MAX = 20;
const NAME_CHARACTERS_MAX = 40;
const INJECTED_NAME = "Browser wallet";

/** By the wallet's uuid, which changes with each page load. */
const announced = new Map();
const listeners = new Set();

function notify() {
  for (const listener of listeners) listener();
}

function add(detail) {
  const uuid = detail?.info?.uuid;
  if (!uuid || !detail.provider?.request || announced.has(uuid) || announced.size >= WALLETS_MAX) return;
  const stated = String(detail.info.name).slice(0, NAME_CHARACTERS_MAX);
  const isTaken = (name) => [...announced.values()].some((one) => one.name === name);
  let name = stated;
  for (let number = 2; isTaken(name); number++) name = `${stated} (${number})`;
  announced.set(uuid, { name, provider: detail.provider });
  notify();
}

window.addEventListener("eip6963:announceProvider", ({ detail }) => add(detail));
window.addEventListener("ethereum#initialized", notify);
window.dispatchEvent(new Event("eip6963:requestProvider"));

/** Return the `provider` and a unique `name` of each wallet. */
export function wallets() {
  if (announced.size) return [...announced.values()];
  return window.ethereum?.request ? [{ name: INJECTED_NAME, provider: window.ethereum }] : [];
}

/** Run `listener` whenever a wallet announces itself. */
export const watchWallets = (listener) => listeners.add(listener);
