// The entry point: routing, the node status banner, and the update of the current view after each poll.

import { refreshAbis } from "./lib/abis.js";
import { withPrefix } from "./lib/checksum.js";
import { h, link, slot } from "./lib/dom.js";
import { ago, int, short, visible } from "./lib/format.js";
import { watchHeads } from "./lib/heads.js";
import { CURSOR } from "./lib/history.js";
import { Network, OtherNetwork } from "./lib/network.js";
import { failure, notFound } from "./lib/parts.js";
import { records } from "./lib/records.js";
import { takeResetAdvice } from "./lib/reset.js";
import { retryUnknown } from "./lib/retries.js";
import { CallRefused, isPruned, Rpc, rpcBase } from "./lib/rpc.js";
import { watchSearch } from "./lib/search.js";
import { addressView } from "./views/address.js";
import { beaconBlockView, beaconView } from "./views/beacon.js";
import { blockView } from "./views/block.js";
import { contractView, sourceView } from "./views/contract.js";
import { economyView } from "./views/economy.js";
import { messageView } from "./views/message.js";
import { messagesView } from "./views/messages.js";
import { overview } from "./views/overview.js";
import { placementView } from "./views/placement.js";
import { revenueView } from "./views/revenue.js";
import { searchView } from "./views/search.js";
import { shardView } from "./views/shard.js";
import { supplyView } from "./views/supply.js";
import { transactionView } from "./views/transaction.js";
import { transactionsView } from "./views/transactions.js";
import { validatorsView } from "./views/validators.js";
import { waitingView } from "./views/waiting.js";
import { faucetView, walletView } from "./views/wallet.js";
import { accountButton } from "./wallet/choosing.js";
import { Session } from "./wallet/session.js";

const HASH = "(0x[0-9a-f]{64})", ADDRESS = "(0x[0-9a-f]{40})", NUMBER = "(0|[1-9][0-9]{0,15})";
const ROUTES = [
  ["/", overview],
  [`/shard/${NUMBER}`, shardView],
  [`/shard/${NUMBER}/from/${NUMBER}`, shardView],
  [`/shard/${NUMBER}/block/${NUMBER}`, blockView],
  [`/shard/${NUMBER}/block/${HASH}`, blockView],
  [`/shard/${NUMBER}/tx/${HASH}`, transactionView],
  ["/transactions", transactionsView],
  [`/transactions/from/${CURSOR}`, transactionsView],
  [`/address/${ADDRESS}`, addressView],
  [`/address/${ADDRESS}/from/${CURSOR}`, addressView],
  [`/contract/${ADDRESS}`, contractView],
  [`/contract/${ADDRESS}/${NUMBER}`, contractView],
  [`/contract/${ADDRESS}/${NUMBER}/source`, sourceView],
  ["/messages", messagesView],
  [`/message/${HASH}`, messageView],
  ["/validators", validatorsView],
  [`/validators/${NUMBER}`, validatorsView],
  ["/beacon", beaconView],
  [`/beacon/from/${NUMBER}`, beaconView],
  [`/beacon/block/${NUMBER}`, beaconBlockView],
  [`/beacon/block/${HASH}`, beaconBlockView],
  ["/placement", placementView],
  ["/supply", supplyView],
  ["/economy", economyView],
  [`/economy/${ADDRESS}`, economyView],
  ["/revenue", revenueView],
  ["/wallet", walletView],
  [`/wallet/${ADDRESS}`, walletView],
  ["/faucet", faucetView],
  ["/search/(.+)", searchView],
  [`/tx/${HASH}`, searchView],
].map(([pattern, view]) => [new RegExp(`^${pattern}$`, "i"), view]);
/** Views with input fields. Other views are built again when the ABIs change or the chain is reverted. */
const FORMS = [walletView, faucetView, economyView, contractView, sourceView];
const STALL_SECONDS = 10;

const main = document.getElementById("main");
const banner = slot(document.getElementById("banner"));
let app, current = null, navigationId = 0, shownReverts = 0;
let shownRecords = 0;
let account = null;
/** The advice for wallets, from a reset of the network until the next navigation. */
let resetAdvice = null;

/** Turn the query of a standard link to an address into a route (node/explorer/mount.py). Hardhat adds `#code` to link to the source. */
function followLink() {
  const [, shard, address] = new RegExp(`^\\?shard=${NUMBER}&address=${ADDRESS}$`).exec(location.search.toLowerCase()) ?? [];
  if (!address) return;
  const route = location.hash === "#code" ? `/contract/${address}/${shard}` : `/address/${address}`;
  history.replaceState(null, "", `./#${route}`);
}

function routeOf(hash) {
  const path = hash.replace(/^#/, "").replace(/\/$/, "").split("/").map(withPrefix).join("/") || "/";
  for (const [pattern, view] of ROUTES) {
    const found = pattern.exec(path);
    // Keep the case of a searched address, because its checksum is validated.
    if (found) return { view, path, parameters: found.slice(1).map((text) => (/^0x/i.test(text) && view !== searchView ? text.toLowerCase() : text)) };
  }
  return { view: null, path, parameters: [] };
}

/**
 * Build and show the view of the current route. A view has a `title` and an `element`. After each poll, its `update` runs,
 * or it is built again if its `isOutdated` returns true.
 */
async function show() {
  const ownId = ++navigationId;
  const { view, path, parameters } = routeOf(location.hash);
  current = null;
  markNavigation(path);
  main.setAttribute("aria-busy", "true");
  let built;
  try {
    if (!app.network.status) return showWaiting();
    shownReverts = app.network.reverts;
    shownRecords = records.version;
    await refreshAbis(true);
    built = view ? await view(app, ...parameters) : { title: "Not found", element: notFound("Page not found", "Check that the URL is complete.") };
    await built.update?.();
  } catch (error) {
    if (ownId !== navigationId) return;
    built = { title: "Error", element: failure(error), retry: !isPruned(error) };
  }
  if (ownId !== navigationId) return;
  current = { ...built, showsChainData: !FORMS.includes(view) };
  document.title = `${built.title} · shardnet`;
  main.replaceChildren(built.element);
  main.removeAttribute("aria-busy");
  // The user may have gone on to the search field while the view was loading.
  if ([main, document.body].includes(document.activeElement)) built.firstField?.focus({ preventScroll: true });
}

function showWaiting() {
  const element = waitingView(app);
  if (element.textContent !== main.textContent) main.replaceChildren(element);
  current = { title: "shardnet", waiting: true };
}

async function refresh() {
  const { network } = app;
  account.update();
  document.body.classList.toggle("offline", network.failures > 0 && Boolean(network.status));
  banner.set(stateOf(network).join("|"), () => bannerOf(stateOf(network)));
  for (const time of document.querySelectorAll("time[data-at]")) time.textContent = ago(Number(time.dataset.at));
  if (network.failures) {
    if (current?.waiting) showWaiting();
    return;
  }
  // Do not restart a view that is still loading. With a node slower than the poll interval, it would never finish.
  if (!current) return;
  if (current.waiting || current.retry) return show();
  const [shown, ownId] = [current, navigationId];
  records.recheck();
  retryUnknown();
  try {
    const hasChanged = shown.showsChainData && (shownReverts !== network.reverts || shownRecords !== records.version || await refreshAbis());
    if (hasChanged || await shown.isOutdated?.()) return ownId === navigationId && show();
    await shown.update?.();
    shown.failed = null;
  } catch (error) {
    if (ownId === navigationId) shown.failed = error;
  }
}

function replayText({ currentBlock, highestBlock, secondsLeft }) {
  const left = secondsLeft ? `, with about ${Math.ceil(int(secondsLeft) / 60)} min left` : "";
  return ` It has replayed ${int(currentBlock)} of ${int(highestBlock)} blocks${left}.`;
}

function stateOf(network) {
  if (!network.status) return ["none"];
  if (network.error instanceof CallRefused) return ["bad", "The node rejected the request.", visible(network.error.message)];
  if (network.error instanceof OtherNetwork) return ["bad", "This is a different network.", `${app.rpc.base} now serves a different network from the one shown here. Reload the page.`];
  if (network.failures) return ["bad", "Cannot reach the node.", `Retrying ${app.rpc.base}. The data shown may be out of date.`];
  if (!network.status.ready && !int(network.status.peers)) return ["bad", "This node has no peers.", "It cannot tell whether newer blocks exist. Check its log for the cause."];
  if (!network.status.ready) return ["wait", "This node is syncing.", `Newer blocks may exist.${(network.status.replaying ?? []).slice(-1).map(replayText).join("")}`];
  if (current?.failed) return ["wait", "This page is out of date.", visible(current.failed.message)];
  const limit = STALL_SECONDS * 1000 + 3 * app.config.idleBlockTimeMs;
  if (!app.config.minesOnDemand && Date.now() - network.lastGrowth > limit) return ["wait", "No new blocks.", "No chain has produced a block recently. A third of the validators or more may be offline, or their machines are too busy."];
  if (resetAdvice) return ["wait", "The network was reset.", app.session.wallets.length ? resetAdvice : ""];
  return ["none"];
}

const bannerOf = ([tone, title, sentence]) => (tone === "none" ? [] : h("div", { class: `banner ${tone}` }, h("strong", null, title), " ", sentence));

function navigation() {
  const entries = [["/", "Overview"], ["/wallet", "Wallet"], ["/shard/0", "Blocks"], ["/transactions", "Transactions"], ["/messages", "Messages"], ["/placement", "Placement"], ["/validators", "Validators"], ["/supply", "Supply"], ["/economy", "Economy"], ["/revenue", "Revenue"]];
  document.getElementById("nav").replaceChildren(...entries.map(([route, name]) => link(route, null, name)));
  document.getElementById("kind").textContent = app.config.devnet ? "devnet" : "";
  document.getElementById("foot").replaceChildren(
    h("span", null, `Node version ${app.config.version}`), h("span", null, "JSON-RPC ", h("code", null, app.rpc.base)),
    h("span", null, "Genesis ", h("code", { title: app.config.genesisRoot }, short(app.config.genesisRoot))));
}

function markNavigation(path) {
  const group = path.includes("/tx/") ? "/transactions" : /^\/(shard|beacon)/.test(path) ? "/shard/0" : path.startsWith("/message") ? "/messages" : path === "/faucet" ? "/wallet" : path;
  for (const anchor of document.querySelectorAll("#nav a")) {
    const route = anchor.getAttribute("href").slice(1);
    const isHere = route === group || (route !== "/" && group === path && path.startsWith(`${route}/`));
    if (isHere) anchor.setAttribute("aria-current", "page");
    else anchor.removeAttribute("aria-current");
  }
}

async function start() {
  followLink();
  watchSearch();
  // The link's own target would change the route.
  document.querySelector(".skip").addEventListener("click", (event) => {
    event.preventDefault();
    main.focus();
  });
  let config;
  try {
    config = await (await fetch("config.json")).json();
  } catch {
    main.replaceChildren(notFound("Cannot reach the node", "Start the node, then reload this page."));
    return;
  }
  const rpc = new Rpc(rpcBase(config));
  // Wallets get the address that works for this page. It includes the shard's path, because MetaMask refuses a URL that it knows under
  // another chain id, such as http://localhost:8545.
  for (const entry of config.shards) entry.url = rpc.base + entry.path;
  for (const entry of config.shards) entry.explorerUrl = `${rpc.base}/explorer${entry.path}`;
  records.configure(rpc.base, config.verification);
  app = { config, rpc, network: new Network(rpc, config), width: () => Math.max(300, Math.min(1180, main.clientWidth) - 40) };
  app.session = new Session(app, refresh);
  account = accountButton(app.session);
  document.querySelector(".top-row").append(account.element);
  account.update();
  resetAdvice = takeResetAdvice(config);
  navigation();
  showWaiting();
  window.addEventListener("hashchange", () => {
    resetAdvice = null;
    records.clear();
    show().then(() => window.scrollTo(0, 0));
    main.focus({ preventScroll: true });
  });
  // Open no WebSocket before JSON-RPC has responded: on an HTTPS page, an insecure one throws.
  const unwatch = app.network.watch(() => {
    if (!app.network.status) return;
    unwatch();
    // The views that send read them again, and report a failure.
    app.session.loadTestAccounts().then(account.update, () => {});
    watchHeads(rpc, config.shards.map((entry) => entry.shard), () => !app.network.failures, () => app.network.pollSoon());
  });
  app.network.watch(refresh);
  await app.network.start();
}

start();
