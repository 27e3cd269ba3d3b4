// The page before the first successful poll. If JSON-RPC cannot be used, it names the cause and the remedy.

import { h } from "../lib/dom.js";
import { visible } from "../lib/format.js";
import { OtherNetwork } from "../lib/network.js";
import { CallRefused } from "../lib/rpc.js";

const code = (text) => h("code", null, text);

export function waitingView({ config, network, rpc }) {
  const page = (title, ...lines) =>
    h(
      "div",
      { class: "nothing" },
      h("h1", null, title),
      lines.filter(Boolean).map((line) => h("p", null, line)),
    );
  if (!network.failures) return page("Connecting to the node…");
  if (network.error instanceof CallRefused) return page("The node rejected this page's requests", visible(network.error.message));
  const advice = !config.rpcPath && [
    "If you use a remapped port, a tunnel or a proxy, open ",
    code("/explorer/"),
    ` at the address that reaches the node's port ${config.rpcPort}, such as `,
    code(`${location.protocol}//HOST:PORT/explorer/`),
    ".",
  ];
  return network.error instanceof OtherNetwork
    ? page(
        "This is a different network",
        [code(rpc.base), " serves a different network. If yours was just reset, reload the page."],
        advice,
      )
    : page("Cannot reach the node", ["There is no response from JSON-RPC at ", code(rpc.base), ". Retrying…"], advice);
}
