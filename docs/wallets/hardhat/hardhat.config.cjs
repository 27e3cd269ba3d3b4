require("@nomicfoundation/hardhat-ethers");

module.exports = { networks: { localhost: { url: process.env.ETH_RPC_URL ?? "http://127.0.0.1:8545" } } };
