// The tokens and coins that a transaction moves, as the list at the top of its page.

import { h, slot } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { MOVEMENT_LABELS, movementsOf, NOBODY } from "../lib/movements.js";
import { addressLink, amount, chainName, messageLink, pill } from "../lib/parts.js";
import { readToken, tokenLink, wholeTokens } from "../lib/token_facts.js";

const TOKENS_READ_MAX = 20;

const tokenKey = ({ token, from }) => `${from.shard} ${token}`;

/**
 * Return an `element` for a list of facts, and a function `show` that takes the last arguments of `movementsOf`.
 * The list has only the movements that pass `isShown`.
 */
export function movementList(rpc, isShown = () => true) {
  const list = slot(h("div", { class: "moved" }));
  const tokens = new Map();
  const show = async (outcome, progress) => {
    const { movements: all, isCut } = await movementsOf(rpc, outcome, progress);
    const movements = all.filter(isShown);
    const distinct = new Map(movements.filter(({ token }) => token).map((one) => [tokenKey(one), one]));
    const unread = [...distinct].filter(([key]) => !tokens.has(key)).slice(0, TOKENS_READ_MAX - tokens.size);
    await Promise.all(unread.map(async ([key, { from, token }]) => tokens.set(key, await readToken(rpc, from.shard, token))));
    list.set(JSON.stringify([movements.map(({ key, state }) => [key, state]), isCut]), () => {
      if (!movements.length) return [];
      const rows = movements.map((one) => row(one, tokens.get(tokenKey(one))));
      const rest = isCut && h("p", { class: "empty" }, `The first ${movements.length} transfers are shown.`);
      return [h("dt", null, "Transferred"), h("dd", null, h("ul", { class: "movements" }, rows), rest)];
    });
  };
  return { element: list.element, show };
}

function row(movement, token) {
  const { id, state } = movement;
  const end = state && [" ", h("span", null, pill(...MOVEMENT_LABELS[state]), " ", h("small", null, "message ", messageLink(id)))];
  return h("li", null, h("p", null, h("span", null, quantity(movement, token)), end), h("p", null, route(movement)));
}

function quantity({ token: address, units, isNft }, token) {
  if (!address) return h("b", null, amount(units));
  return [h("b", null, isNft ? `NFT ${count(units)}` : wholeTokens(units, token)), " ", tokenLink(address, token?.symbol)];
}

function route({ id, from, to }) {
  const quiet = (words) => h("span", { class: "quiet" }, words);
  const party = (words, { address }, ...rest) => h("span", null, quiet(words), addressLink(address), rest);
  const on = ({ shard }) => [quiet(" on "), chainName(shard)];
  if (id) return [party(" from ", from, on(from)), party(" to ", to, on(to))];
  if (from.address === NOBODY) return party(" minted to ", to, on(to));
  if (to.address === NOBODY) return party([" burned", " from "], from, on(from));
  return [party(" from ", from), party(" to ", to, on(to))];
}
