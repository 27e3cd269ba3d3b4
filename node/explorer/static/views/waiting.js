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
  if (!network.failures) return page("Asking the node…");
  if (network.error instanceof CallRefused) return page("The node refuses this page", visible(network.error.message));
  const advice = !config.rpcPath && [
    "With a remapped port, a tunnel or a proxy, open ",
    code("/explorer/"),
    ` at the address that reaches the node's port ${config.rpcPort}, such as `,
    code(`${location.protocol}//HOST:PORT/explorer/`),
    ".",
  ];
  return network.error instanceof OtherNetwork
    ? page("This is another network", [code(rpc.base), " serves another network. If yours was just reset, reload the page."], advice)
    : page("The node does not answer", ["This page cannot reach JSON-RPC at ", code(rpc.base), ", and keeps trying."], advice);
}
