// Prints the reports of the cases that test_order_reports.py also runs in Python. The argument lists the options of each search, as JSON.
import assert from "node:assert/strict";
import { OrderFailed, readArtifact, startNetwork } from "shardnet-kit";
import { parseEther } from "viem";

const fee = { value: parseEther("0.01") };
const network = await startNetwork({ shards: 2 });
const deploy = async (file, name, ...args) => (await network.deployEverywhere(readArtifact(`out/${file}.sol/${name}.json`), { args })).on;
try {
  const counter = await deploy("Losing", "Counter", 100n), auction = await deploy("Planted", "Auction", true, 2n ** 64n);
  const adds = (amount) => ({ name: `adds ${amount}`, run: () => counter[0].write.addOn([1, amount], fee), shard: 0 });
  const bids = { name: "bids", run: () => auction[0].write.bid(fee), shard: 0 };
  const pays = { name: "pays", run: () => network.shards[1].sendTransaction({ to: network.accounts[1].address, value: 1n }), shard: 1 };
  const users = { alice: [adds(1n), pays, adds(2n)], bob: [bids, adds(3n), adds(4n)], carol: [pays, bids] };
  const invariant = async () => {
    assert.equal(await auction[1].read.counted(), await auction[0].read.accepted());
    assert.equal(await counter[1].read.total(), 10n);
  };
  const reports = [];
  for (const options of JSON.parse(process.argv[2])) {
    const { message, leftOut, exploration } = await network.explore(users, invariant, options).catch((error) => (error instanceof OrderFailed ? error : Promise.reject(error)));
    reports.push([message, leftOut, exploration.ordersEstimate]);
  }
  console.log(JSON.stringify(reports));
} finally {
  await network.stop();
}
