// A search whose progress test_orders.py watches on a terminal.
import { test } from "node:test";
import { connect } from "shardnet-kit";

test("explores", async () => {
  const network = await connect(process.env.NETWORK_URL);
  const run = () => network.shards[0].sendTransaction({ to: network.accounts[1].address });
  await network.explore({ alice: [{ name: "pays", run }] }, () => true);
});
