// Hands a transaction to its sender, one at a time.

import { NotSent } from "./senders.js";
import { sendRecorded } from "./sent.js";

/** The keys of the wallets that have not answered a request to send. It outlasts a view, as the request does. */
const asked = new Set();

export const hasOpenRequest = (sender) => asked.has(sender.key);

/** Send the call of a request of `sendRecorded` from `sender`. */
export async function sendFrom(app, sender, request, isConfirmed) {
  const { shard, call } = request;
  if (hasOpenRequest(sender)) throw new NotSent("The wallet still has your last transaction, so confirm or decline that first.");
  const send = async () => {
    const address = await app.session.connect(sender);
    if (address !== call.from) throw new NotSent("The wallet's account has changed, so check the form and send again.");
    return sender.send(shard, call);
  };
  if (sender.isWallet) asked.add(sender.key);
  try {
    await sendRecorded(app, request, send, isConfirmed);
  } finally {
    asked.delete(sender.key);
  }
}
