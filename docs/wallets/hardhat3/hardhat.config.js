import ethers from "@nomicfoundation/hardhat-ethers";
import helpers from "@nomicfoundation/hardhat-network-helpers";
import runner from "@nomicfoundation/hardhat-node-test-runner";

export default {
  plugins: [ethers, helpers, runner],
  networks: { localhost: { type: "http", url: process.env.ETH_RPC_URL ?? "http://127.0.0.1:8545" } },
};
